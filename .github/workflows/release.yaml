# Builds a tag with "make dist", and publishes the files. CONTRIBUTING.md has the steps of a release.
name: release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yaml

  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
      id-token: write # npm trusts this workflow, so it needs no token
    env:
      VERSION: ${{ github.ref_name }}
      IS_FINAL: ${{ !contains(github.ref_name, '-') }}
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-go@v7
        with: { go-version: stable, cache: false }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: goreleaser/goreleaser-action@v7
        with: { install-only: true, version: '~> v2' }

      - name: Take the notes from the changelog
        run: |
          awk -v title="${VERSION%%-*}" '/^## / { inside = $2 == title; next } inside' CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          test -s "$RUNNER_TEMP/notes.md" || { echo "CHANGELOG.md has no section ${VERSION%%-*}"; exit 1; }

      - run: make dist ENGINE=docker

      - name: Publish the image
        env:
          TOKEN: ${{ github.token }}
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for architecture in amd64 arm64; do
            docker tag "localhost/peercache:$VERSION-$architecture" "$image:$VERSION-$architecture"
            docker push "$image:$VERSION-$architecture"
          done
          tags=(--tag "$image:$VERSION")
          if "$IS_FINAL"; then tags+=(--tag "$image:latest"); fi
          docker buildx imagetools create "${tags[@]}" "$image:$VERSION-amd64" "$image:$VERSION-arm64"

      # The plugin comes last, because it depends on the others. A second run of the job skips what is published.
      - name: Publish the npm packages
        run: |
          npm install --global 'npm@^11.5.1' # the first with trusted publishing
          if "$IS_FINAL"; then tag=latest; else tag=next; fi
          for file in ./dist/peercache-vendure-{linux,darwin,win32}-*.tgz ./dist/registry/*.tgz; do
            name=$(tar -xOzf "$file" package/package.json | jq -r .name)
            if [ -z "$(npm view "$name@${VERSION#v}" version 2>/dev/null)" ]; then
              npm publish --access public --tag "$tag" "$file"
            fi
          done

      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          flags=(--verify-tag --notes-file "$RUNNER_TEMP/notes.md")
          if ! "$IS_FINAL"; then flags+=(--prerelease); fi
          gh release create "$VERSION" "${flags[@]}" dist/peercache* dist/checksums.txt
