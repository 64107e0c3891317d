name: Bug
description: Something does not do what the documents say
labels: [bug]
body:
  - type: textarea
    id: what
    attributes:
      label: What happened
      description: The command, what you expected, what came instead.
    validations:
      required: true
  - type: textarea
    id: log
    attributes:
      label: Output
      description: The message with its hint, and of a workflow the log in results/<dataset>/logs.
      render: text
    validations:
      required: true
  - type: textarea
    id: configuration
    attributes:
      label: Configuration
      description: The entry of the dataset and its recipe in config.yaml, as far as you changed it.
      render: yaml
  - type: input
    id: version
    attributes:
      label: Version
      description: git describe --always, python --version
    validations:
      required: true
  - type: input
    id: machine
    attributes:
      label: Machine
      description: System, GPU and driver, cluster and file system, as far as it matters.
