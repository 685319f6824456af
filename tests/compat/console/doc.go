// Package console tests the web console of `holdfast dev` in Chromium together with third-party software: behind
// nginx, with records from Confluent's Python serializers, and with single sign-on through Keycloak and through
// oidc-provider from npm. The tests need the build tag rig.
package console
