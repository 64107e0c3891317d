// Turns accepted excerpts into the rows of the saved table: those of this page, and of others in this browser.
// An entry {video, start, end, split, answer} is an excerpt with its answer. `answer.versions` has the events of each
// time that it was accepted, and the last one counts. `deliveredAt` is when a page first had the excerpt in its table.
const [, START, END] = data.columns;

function entryOf({ row, edges, first, stop }, answer) {
  return { video: row.video, start: edges[first], end: edges[stop], split: row.split, answer };
}

const idOf = ({ video, start, end }) => `${video}@${start}-${end}`;
const eventOf = (row) => ({ start: Number(row[START]), end: Number(row[END]), label: row.label });

// Return the events and the background of an excerpt in seconds, as they are accepted now.
function versionOf(excerpt, marks) {
  const known = [...marks.filter((mark) => mark.name !== data.unknown), ...new Timeline(excerpt, marks).background];
  known.sort((one, other) => one.from - other.from);
  const events = known.map(({ name, from, to }) => ({ start: excerpt.edges[from], end: excerpt.edges[to], label: name }));
  return { events, acceptedAt: new Date().toISOString() };
}

// Return the rows of the page's table that mark some of an entry's time.
function carriedRows(entry) {
  return data.rows.filter((row) => {
    if (row.video !== entry.video || !row.label) return false;
    const { start, end } = eventOf(row);
    return start < entry.end && (entry.start < end || entry.start === start);
  });
}

// Return a text that is equal for equal events.
function signature(events) {
  const marked = events.filter(({ label }) => label !== data.background);
  return JSON.stringify(marked.map(({ start, end, label }) => [start, end, label]).sort());
}

function noteDeliveries() {
  changeRemembered((entries) => {
    for (const entry of entries.values()) {
      if (carriedRows(entry).length) entry.deliveredAt ??= Date.now();
    }
  });
}

// Return whether an entry adds to the table of a page that was first opened at this time, or corrects it.
function isNews(entry, openedAt) {
  if (!data.rows.some((row) => row.video === entry.video)) return false;
  const carried = carriedRows(entry);
  // What an earlier page had in its table, and this one has not, was deleted on purpose.
  if (!carried.length) return !entry.deliveredAt || openedAt < entry.deliveredAt;
  const events = carried.map(eventOf);
  if (events.some(({ start, end }) => start < entry.start || entry.end < end)) return false;
  const signatures = entry.answer.versions.map((version) => signature(version.events));
  return signatures.includes(signature(events)) && signatures.at(-1) !== signature(events);
}

// Return the page's table with these entries, which have all been accepted at some time.
function tableWith(entries) {
  const replaced = new Set(entries.flatMap(carriedRows));
  const rows = data.rows.filter((row) => !replaced.has(row));
  for (const { video, split, answer } of entries) {
    const { group } = data.rows.find((row) => row.video === video);
    const { events, acceptedAt } = answer.versions.at(-1);
    for (const { start, end, label } of events) {
      rows.push({ video, [START]: start.toFixed(3), [END]: end.toFixed(3), label, split, group, accepted_at: acceptedAt });
    }
  }
  return rows;
}
