// An OpenID provider for the console's single sign-on: node provider.mjs PORT REDIRECT_URI SECRET.
// It has the library's own login and consent forms, which accept any user and password.
// The test changes the provider with POST /rig/groups?user=NAME&group=NAME, /rig/rotate and /rig/disable?user=NAME.
// GET /rig/issued lists the access tokens that it has issued.
import { generateKeyPairSync } from 'node:crypto'
import { createServer } from 'node:http'
import Provider from 'oidc-provider'

const [port, redirectURI, secret] = process.argv.slice(2)
const groups = new Map(), disabled = new Set(), issued = []
let handle, generation = 0

// rotate replaces the signing key. Grants survive in Storage.
function rotate() {
  const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' })
  const kid = `key-${++generation}`
  const provider = new Provider(`http://localhost:${port}`, {
    adapter: Storage,
    clients: [{ client_id: 'holdfast-console', client_secret: secret, redirect_uris: [redirectURI], grant_types: ['authorization_code', 'refresh_token'] }],
    jwks: { keys: [{ ...key, kid, use: 'sig', alg: 'RS256' }] },
    cookies: { keys: ['the cookie key of the rig'] },
    claims: { openid: ['sub'], profile: ['name'], email: ['email'] },
    pkce: { required: () => true },
    rotateRefreshToken: true,
    findAccount: (_, id) => (disabled.has(id) ? undefined : { accountId: id, claims: () => ({ sub: id }) }),
    extraTokenClaims: (_, token) => ({ groups: groups.get(token.accountId) ?? [] }),
    features: {
      resourceIndicators: {
        enabled: true,
        getResourceServerInfo: () => ({ scope: 'kafka', audience: 'kafka', accessTokenTTL: 4, accessTokenFormat: 'jwt' }),
      },
    },
  })
  provider.on('grant.success', (ctx) => issued.push(`${ctx.oidc.params.grant_type} ${kid}`))
  // The library's forms would load a font from the internet.
  provider.use(async (ctx, next) => {
    await next()
    if (typeof ctx.body === 'string') ctx.body = ctx.body.replace(/@import url\([^)]*\);/g, '')
  })
  handle = provider.callback()
}

const stored = new Map()
class Storage {
  constructor(kind) { this.kind = kind }
  async upsert(id, payload) { stored.set(`${this.kind} ${id}`, payload) }
  async find(id) { return stored.get(`${this.kind} ${id}`) }
  async findByUid(uid) { return [...stored.values()].find((p) => p.kind === 'Session' && p.uid === uid) }
  async consume(id) { (await this.find(id)).consumed = Math.floor(Date.now() / 1000) }
  async destroy(id) { stored.delete(`${this.kind} ${id}`) }
  async revokeByGrantId(grantId) { for (const [key, p] of stored) if (p.grantId === grantId) stored.delete(key) }
}

const controls = {
  '/rig/groups': (query) => groups.set(query.get('user'), query.getAll('group')),
  '/rig/disable': (query) => disabled.add(query.get('user')),
  '/rig/rotate': rotate,
  '/rig/issued': () => {},
  '/favicon.ico': () => {},
}

rotate()
createServer((request, response) => {
  const url = new URL(request.url, 'http://localhost')
  if (!Object.hasOwn(controls, url.pathname)) return handle(request, response)
  controls[url.pathname](url.searchParams)
  response.end(issued.join('\n'))
}).listen(Number(port), '127.0.0.1')
