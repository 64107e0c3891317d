// The download of the table.

// As cocon.files.spreadsheet_cell: a spreadsheet must not take a label for a formula.
function cell(text = "") {
  if (/^'*(?:[=+@\t\r]|-(?![\d.]+$))/.test(text)) text = `'${text}`;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

// As cocon.own.tables.columns.with_safe_times: a German spreadsheet reads 1.500 as 1500.
const safeTime = (column, text = "") => (/^(start|end)/.test(column) ? text.replace(/\.\d{3}$/, "$&0") : text);

// Download rows, which have their cells by column, as labels.csv.
function downloadTable(rows) {
  // The copy of the label tells a later edit by hand from the answer given here, and that of the time survives spreadsheets.
  const save = `${data.made}/${new Date().toISOString()}`;
  const filled = rows.map((row) => ({ ...row, ...data.constant, accepted_label: row.label, cocon_save: `${save}/${row.accepted_at ?? ""}` }));
  const lines = [data.columns, ...filled.map((row) => data.columns.map((column) => safeTime(column, row[column])))];
  const text = lines.map((cells) => `${cells.map((each) => cell(each)).join(",")}\r\n`).join("");
  // Bytes of file names that are no UTF-8 came as lone surrogates. Excel needs the byte order mark.
  const parts = text.split(/([\udc80-\udcff])/u).map((part, odd) => (odd % 2 ? Uint8Array.of(part.charCodeAt(0) & 255) : part));
  const file = new Blob([/[^\0-\x7f]/.test(text) ? "\ufeff" : "", ...parts], { type: "text/csv" });
  element("a", { href: URL.createObjectURL(file), download: "labels.csv" }).click();
  noteSaved();
  byId("saved").hidden = false;
}
