# Publishes the release for a tag such as v1.2.3. CONTRIBUTING.md says what goes where.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  vulnerabilities:
    uses: ./.github/workflows/vulnerabilities.yml

  publish:
    needs: vulnerabilities
    permissions:
      contents: write
      packages: write
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .github/go-version
          cache: false # A release takes nothing from the runs of other workflows.
      - uses: docker/setup-qemu-action@v4 # The compat image installs Debian's packages for arm64 too.
      - uses: docker/setup-buildx-action@v4

      - name: Name the release
        run: |
          echo "VERSION=${GITHUB_REF_NAME#v}" >> "$GITHUB_ENV"
          echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_ENV" # A registry accepts only lower case.

      - run: make dist

      - name: Package the chart, with the published image as its default
        run: |
          chart="$RUNNER_TEMP/holdfast"
          cp -r deploy/helm/holdfast "$chart"
          sed -i "s|^  repository: holdfast\$|  repository: $IMAGE|" "$chart/values.yaml"
          grep -Fx "  repository: $IMAGE" "$chart/values.yaml"
          helm package "$chart" --destination dist
          (cd dist && sha256sum holdfast-*.tgz >> SHA256SUMS)

      - name: Check that the program and the chart have the tag's version
        run: |
          for file in "dist/holdfast_${VERSION}_image.tar" "dist/holdfast-$VERSION.tgz"; do
            if [ ! -f "$file" ]; then
              echo "::error::$file was not built. Set the version $VERSION in internal/cli/version.go and deploy/, and tag that commit."
              exit 1
            fi
          done

      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"

      - name: Publish the images and the chart
        run: |
          docker buildx build --push --platform linux/amd64,linux/arm64 --tag "$IMAGE:$VERSION-compat" \
            --file "dist/holdfast_${VERSION}_compat.Dockerfile" dist
          skopeo copy --all "oci-archive:dist/holdfast_${VERSION}_image.tar" "docker://$IMAGE:$VERSION"
          helm push "dist/holdfast-$VERSION.tgz" "oci://$IMAGE/charts"

      # This step is last, so that a release is announced only when its images exist.
      - name: Publish the packages and their checksums
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" --verify-tag --title "Holdfast $VERSION" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
