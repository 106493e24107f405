# Proposes newer versions of the actions, of Node.js and the npm packages, and of the Dockerfile's base image.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # The packages contain Node.js and the bundled dependencies, so a new linter must not hold their updates back.
    groups:
      node:
        patterns: [node, '@types/node']
      bundled:
        dependency-type: production
        update-types: [minor, patch]
      tools:
        dependency-type: development
        exclude-patterns: [node, '@types/node']
        update-types: [minor, patch]
    ignore:
      # A new line of Node.js has no long-term support for months, so a maintainer chooses when to move.
      - dependency-name: node
        update-types: ['version-update:semver-major']
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']
  - package-ecosystem: docker
    directory: /
    schedule:
      interval: monthly
