from cocon.machine import slurm  # noqa: D100  # SHIM

Layout = object  # SHIM


def step(layout: object, job: str, command: list[str]) -> list[str]:  # noqa: D103  # SHIM
    return slurm.step(job, 1, 1, 1, 0, command)
