extends: default
# These files imitate the configurations of users.
ignore: "**/tests/inputs/"
rules:
  line-length: { max: 180 }
  document-start: disable
  braces: { max-spaces-inside: 1 }
  comments: { min-spaces-from-content: 1 }
