# actionlint does not know this runner of GitHub's yet. It has macOS 27.
self-hosted-runner:
  labels: [xcode-27]
