// Turns accepted excerpts into the rows of the saved table: those of this page, and of others in this browser.
// An entry {id, video, start, end, split, answer} is an excerpt with its answer, see memory.js. `answer.version` has
// the events that were accepted last, or is null.
const [, START, END] = data.columns;

function entryOf({ row, edges, first, stop }, answer) {
  const [start, end] = [edges[first], edges[stop]];
  return { id: `${row.video}@${start}-${end}`, video: row.video, start, end, split: row.split, answer };
}

const eventOf = (row) => ({ start: Number(row[START]), end: Number(row[END]), label: row.label });

// Return the events and the background of an excerpt in seconds, as they are accepted now.
function versionOf(excerpt, marks) {
  const known = [...marks.filter((mark) => mark.name !== data.unknown), ...new Timeline(excerpt, marks).background];
  known.sort((one, other) => one.from - other.from);
  const events = known.map(({ name, from, to }) => ({ start: excerpt.edges[from], end: excerpt.edges[to], label: name }));
  return { events, acceptedAt: new Date().toISOString() };
}

// Return whether a row marks or withdraws some of an entry's time.
function marksTimeOf(row, entry) {
  if (row.video !== entry.video || !(row.label || row.accepted_at)) return false;
  const { start, end } = eventOf(row);
  return start < entry.end && (entry.start < end || entry.start === start);
}

// A table may have the background in other pieces, so it only tells a watched excerpt from an unknown one.
function signature(events) {
  const marked = events.filter(({ label }) => label !== data.background);
  return events.length ? JSON.stringify(marked.map(({ start, end, label }) => [start, end, label]).sort()) : "";
}

// Return an entry's answer as if it were given now.
const givenNow = ({ answer }) => ({ ...answer, version: { events: answer.version?.events ?? [], acceptedAt: new Date().toISOString() } });

const signatureOf = (entry) => signature(entry.answer.version?.events ?? []);

function signatureInTable(entry) {
  if (!data.rows.some((row) => row.video === entry.video)) return undefined;
  const events = data.rows.filter((row) => row.label && marksTimeOf(row, entry)).map(eventOf);
  return signature(events.map(({ start, end, label }) => ({ start: Math.max(start, entry.start), end: Math.min(end, entry.end), label })));
}

const titleOf = ({ video, start, end }) => `${video}, ${start.toFixed(1)} to ${end.toFixed(1)} s`;

// Return what is left of a row outside an entry's time: up to two rows.
function rowOutside(row, entry) {
  if (!marksTimeOf(row, entry)) return [row];
  const { start, end } = eventOf(row);
  const before = start < entry.start ? [{ ...row, [END]: entry.start.toFixed(3) }] : [];
  const after = entry.end < end ? [{ ...row, [START]: entry.end.toFixed(3) }] : [];
  return [...before, ...after];
}

// Return the events of an entry, and one without a label for each stretch that cannot be told or was taken back.
function eventsToSave({ start, end, answer }) {
  let unknown = [{ from: start, to: end }];
  for (const event of answer.version.events.filter((each) => each.start < each.end)) {
    unknown = unknown.flatMap((gap) => outside(gap, event.start, event.end));
  }
  return [...answer.version.events, ...unknown.map(({ from, to }) => ({ start: from, end: to, label: "" }))];
}

// Return the page's table in which these entries take the place of whatever it has about their time.
function tableWith(entries) {
  let rows = data.rows;
  for (const entry of entries) {
    const { video, split, answer } = entry;
    const { group } = data.rows.find((row) => row.video === video);
    rows = rows.flatMap((row) => rowOutside(row, entry));
    for (const { start, end, label } of answer.version ? eventsToSave(entry) : []) {
      const times = { [START]: start.toFixed(3), [END]: end.toFixed(3), accepted_at: answer.version.acceptedAt };
      rows.push({ video, ...times, label, split: label ? split : "train", group });
    }
  }
  return rows;
}
