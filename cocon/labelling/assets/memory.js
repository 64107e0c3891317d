// The answers that no table has yet, shared by all pages of a project in this browser.
// An entry is the last answer about a clip or an excerpt. Beside the fields of its page, it has:
//   id         of the clip or the excerpt
//   former     the signatures of the answers that were saved before it
//   changedAt  when it was given, ms
//   savedAt    when it was saved, ms, or null; `savedBy` is the page that did
// A signature is a text that is equal for equal answers, and empty for none. Each page defines signatureOf(entry),
// signatureInTable(entry), which is undefined for an unknown video, titleOf(entry) and givenNow(entry).
const MEMORY = `cocon answers ${data.project}`;
const MADE = Date.parse(data.made);

const remembered = () => new Map(stored(MEMORY));

function changeRemembered(change) {
  const entries = remembered();
  change(entries);
  keep(MEMORY, [...entries]);
}

// Note an entry in the place of the one that the page showed.
function remember(entry, shown) {
  const isChanged = signatureOf(entry) !== signatureOf(shown);
  changeRemembered((entries) => {
    const before = entries.get(entry.id);
    if (!isChanged && before) return entries.set(entry.id, { ...before, ...entry });
    if (!isChanged && signatureOf(entry)) return; // a table has this answer, or it would not have been forgotten
    const saved = before && !before.savedAt ? "" : signatureOf(before ?? shown);
    const former = [...(before?.former ?? []), saved].filter(Boolean);
    entries.set(entry.id, { ...entry, former, changedAt: Date.now(), savedAt: null });
  });
  byId("saved").hidden = true;
}

function noteSaved() {
  const savedAt = Date.now();
  const saved = sortedEntries().applied.filter((entry) => !entry.savedAt && isAnswer(entry));
  changeRemembered((entries) => saved.forEach((entry) => entries.set(entry.id, { ...entry, savedAt, savedBy: data.made })));
}

function forget(forgotten) {
  if (forgotten.length) changeRemembered((entries) => forgotten.forEach(({ id }) => entries.delete(id)));
}

// Return whether an entry gives an answer, or takes back a saved one.
const isAnswer = (entry) => Boolean(signatureOf(entry) || entry.former.length);

// Return whether the page's table was made from the save of an entry, or from a later table.
function showsItsSave(entry) {
  const inTable = signatureInTable(entry);
  return inTable && (inTable === signatureOf(entry) || !entry.former.includes(inTable));
}

// Sort the entries by what this page does with them.
//   applied   the table cannot know them, so they are saved with it.
//   obsolete  the table knows them. Whatever it says instead is a correction, and counts.
//   offered   only the user knows whether the table or the browser is right.
function sortedEntries() {
  const entries = [...remembered().values()].filter((entry) => signatureInTable(entry) !== undefined);
  const knownSaves = new Set(entries.filter(showsItsSave).map(({ savedAt }) => savedAt));
  const sorted = { applied: [], obsolete: [], offered: [] };
  for (const entry of entries) {
    const inTable = signatureInTable(entry);
    const agrees = inTable === signatureOf(entry);
    let kind;
    if (entry.savedAt && entry.savedAt < MADE && entry.savedBy !== data.made) {
      kind = agrees || knownSaves.has(entry.savedAt) ? "obsolete" : "offered";
    } else if (agrees && inTable && entry.changedAt < MADE) {
      kind = "obsolete";
    } else {
      kind = agrees || !inTable || entry.former.includes(inTable) ? "applied" : "offered";
    }
    sorted[kind].push(entry);
  }
  return sorted;
}

// The entries that the two notices name: those of other pages that are saved too, and the offered ones.
const noticed = { others: [], offered: [] };

// Return the applied entries, and name those on the page whose ids are not among its own.
function recall(ownIds) {
  const { applied, offered } = sortedEntries();
  noticed.others = applied.filter((entry) => !ownIds.includes(entry.id) && signatureOf(entry) !== signatureInTable(entry));
  noticed.offered = offered;
  for (const [id, entries] of Object.entries(noticed)) {
    byId(id).hidden = !entries.length;
    byId(id).querySelector("ul").replaceChildren(...entries.map((entry) => element("li", {}, element("bdi", {}, titleOf(entry)))));
  }
  return applied;
}

function listenToNotices(refresh) {
  for (const id of Object.keys(noticed)) {
    byId(id).querySelector(".forget").onclick = () => {
      if (!confirm("Forget these answers? Tables that you have saved keep them.")) return;
      forget(noticed[id]);
      refresh();
    };
  }
  byId("add-offered").onclick = () => {
    changeRemembered((entries) => {
      for (const entry of sortedEntries().offered) {
        const former = [...entry.former, signatureInTable(entry)].filter(Boolean);
        entries.set(entry.id, { ...entry, answer: givenNow(entry), former, changedAt: Date.now(), savedAt: null });
      }
    });
    refresh();
  };
}
