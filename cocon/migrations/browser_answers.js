// Moves the answers of pages of 0.19.0 and earlier into the entries of cocon/labelling/assets/memory.js.
// Those pages kept every answer, saved or not, as a list of [id, answer] in the order of first answering.
function migrateStore(key, migrate) {
  const answers = stored(key);
  if (!answers) return;
  withStorage((storage) => {
    storage.setItem(MEMORY, JSON.stringify([...new Map([...remembered(), ...migrate(answers)])]));
    storage.removeItem(key);
  });
}

// A save had all answers up to its time. So one that the table lacks, before the last one that it has, was saved too
// and has been removed since, or changed on the page: it is offered, and not applied.
function migrateLabels(answers) {
  const entries = answers.map(([key, row]) => {
    const answer = { label: row.label, acceptedAt: data.made };
    return { id: key.slice(0, -1), row, answer, former: [], changedAt: 0, savedAt: null };
  });
  const lastSaved = entries.findLastIndex((entry) => entry.row.label && entry.row.label === signatureInTable(entry));
  for (const entry of entries.slice(0, lastSaved + 1)) {
    if (!signatureInTable(entry)) entry.savedAt = 1;
  }
  return entries.map((entry) => [entry.id, entry]);
}

// `deliveredAt` is when a page first had the excerpt in its table. `versions` has each accepted answer.
function migrateMarks(answers) {
  const entries = [];
  for (const [id, { video, start, end, split, answer, deliveredAt }] of answers) {
    const { versions, ...rest } = answer;
    const version = versions.at(-1) ?? null;
    if (version && Date.parse(version.acceptedAt) <= deliveredAt) continue;
    const former = versions.slice(0, -1).map(({ events }) => signature(events));
    entries.push([id, { id, video, start, end, split, answer: { ...rest, version }, former, changedAt: 0, savedAt: null }]);
  }
  return entries;
}
