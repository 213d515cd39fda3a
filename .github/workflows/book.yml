# Publishes the book of a default student kit to GitHub Pages, in English and Chinese. It does nothing unless the
# repository variable PUBLISH_BOOK is `true`; see docs/book.md.
name: book

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

# Runs wait for each other, so that an older book cannot replace a newer one.
concurrency:
  group: book

jobs:
  build:
    if: ${{ vars.PUBLISH_BOOK == 'true' && github.ref == 'refs/heads/main' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      RUSTUP_TOOLCHAIN: stable
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: staff/ci/book-site target/site
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site

  # A separate job, so that the build never has permission to publish.
  deploy:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
