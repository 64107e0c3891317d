"""A table of results as LaTeX and as Markdown; make test-latex compiles the former."""

import shutil
import subprocess
from pathlib import Path

import pytest

from cocon.text.latex import as_latex, escaped
from cocon.text.markdown import as_markdown
from cocon.text.result_table import ABSENT, Entry, Row, Table

NAME = "R&D_50%"
SPECIAL = r"[#1] *$x^2~{y}\z <a|b> c--d"
TABLE = Table(
    f"Accuracy of {NAME} (mean ± deviation).",
    ["pretraining", "loss_weight"],
    ["rgb", "my_view"],
    [
        Row([NAME, "1"], [Entry("57.8", "1.2", is_best=True), ABSENT]),
        Row([SPECIAL, "2"], [Entry("-3.0", interval=("-5.0", "-1.0"), is_clear=True), Entry("38")]),
    ],
    [Row(["chance", ""], [Entry("4.8"), Entry()])],
    "*: p < 0.05.",
    [["a|b", "a|b"]],
)


def test_a_wide_table_spans_both_columns() -> None:
    for count, environment in ((3, "table"), (10, "table*")):
        table = Table("", ["Pretraining"], count * ["RGB"], [Row(["CoCon"], count * [Entry("57.8", "1.2")])])
        assert rf"\begin{{{environment}}}[t]" in as_latex(table, "a", []).splitlines()


def test_latex_escapes_all_text() -> None:
    lines = as_latex(TABLE, NAME, ["one\n\\input{two}"]).splitlines()
    assert lines[:3] == [r"% Needs \usepackage{booktabs,graphicx}.", r"% one \input{two}", ""]
    assert r"R\&D\_50\% & 1 & \textbf{57.8}\,{\scriptsize{}$\pm1.2$} & -- \\" in lines
    heading = lines.index(r"pretraining & loss\_weight & rgb & my\_view \\")
    assert lines[heading - 2 : heading] == [
        r" &  & \multicolumn{2}{c}{a\textbar{}b} \\",
        r"\cmidrule(lr){3-4}",
    ]
    assert r" &  & {\scriptsize{}$[-5.0, -1.0]$} &  \\" in lines
    assert r"\label{tab:R-D_50-}\smallskip" in lines
    assert escaped("λ=1") == r"$\lambda$=1"
    assert escaped(SPECIAL) == (
        r"{[}\#1] {*}\$x\textasciicircum{}2\textasciitilde{}\{y\}\textbackslash{}z "
        r"\textless{}a\textbar{}b\textgreater{} c-{}-d"
    )


def test_markdown_escapes_all_text() -> None:
    assert as_markdown(TABLE, ["a_note"]).splitlines() == [
        r"Accuracy of R\&D\_50% (mean ± deviation). \*: p \< 0.05.",
        "",
        r"| pretraining | loss\_weight | a\|b, rgb | a\|b, my\_view |",
        "| :-- | :-- | --: | --: |",
        "| R\\&D\\_50% | 1 | **57.8** ± 1.2 | \N{EN DASH} |",
        r"| \[\#1\] \*\$x^2\~{y}\\z \<a\|b\> c--d | 2 | -3.0\* [-5.0, -1.0] | 38 |",
        "| chance |  | 4.8 |  |",
        "",
        r"- a\_note",
    ]


@pytest.mark.latex
@pytest.mark.skipif(not (shutil.which("pdflatex") and shutil.which("pdftotext")), reason="make test-latex")
def test_the_compiled_table_shows_its_names_as_they_are(tmp_path: Path) -> None:
    (tmp_path / "table.tex").write_text(as_latex(TABLE, NAME, [SPECIAL]), encoding="utf-8")
    # In the default encoding an underscore is drawn as a rule, which is no text.
    preamble = r"\documentclass{article}\usepackage{booktabs,graphicx,lmodern}\usepackage[T1]{fontenc}"
    (tmp_path / "paper.tex").write_text(preamble + r"\begin{document}\input{table}\end{document}")
    subprocess.run(
        ["pdflatex", "-halt-on-error", "paper"], cwd=tmp_path, check=True, stdin=subprocess.DEVNULL
    )
    text = subprocess.check_output(["pdftotext", "-layout", "paper.pdf", "-"], cwd=tmp_path, text=True)
    assert text.count(NAME) == 2
    assert SPECIAL in " ".join(text.split())
    assert "Overfull" not in (tmp_path / "paper.log").read_text(errors="replace")
