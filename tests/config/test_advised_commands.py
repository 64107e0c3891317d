import shlex

import pytest

from cocon.config.advised_commands import run_command, with_settings_files


@pytest.mark.parametrize("program", ["/bin/snakemake", "/bin/cocon run"])
def test_profile_cores_and_settings_are_kept(monkeypatch: pytest.MonkeyPatch, program: str) -> None:
    typed = "-np --workflow-profile=slurm -c8 eval_a --forcerun model --sdm conda --configfile 'my own.yaml'"
    monkeypatch.setattr("sys.argv", shlex.split(f"{program} {typed}"))
    assert run_command("eval_b --sdm conda --configfile more.yaml") == (
        "cocon run eval_b --workflow-profile slurm --cores 8 --sdm conda --configfile 'my own.yaml' more.yaml"
    )
    assert with_settings_files("cocon plan b") == "cocon plan b --configfile 'my own.yaml'"


def test_the_options_of_another_program_are_not(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.argv", ["mine.py", "-c", "mine.ini"])
    assert run_command("get_a") == "cocon run get_a"
