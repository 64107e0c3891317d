// What both pages need first: their data, the browser's storage, and their start.
const byId = (id) => document.getElementById(id);
const data = JSON.parse(byId("data").textContent);
// A page that is made again gets another key, even with the same clips: its table may have been corrected.
const STORE = `cocon page ${data.project} ${data.made}`;

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

function withStorage(use) {
  try {
    return use(localStorage);
  } catch {
    byId("forgetful").hidden = false;
    return null;
  }
}

const stored = (key) => withStorage((storage) => JSON.parse(storage.getItem(key)));
const keep = (key, value) => withStorage((storage) => storage.setItem(key, JSON.stringify(value)));

// The storage is small, and nobody can open a page again whose file has been overwritten by this one.
function dropStateOfOverwrittenPage() {
  const key = `cocon file ${location.pathname}`;
  const former = stored(key);
  if (former && former !== STORE) withStorage((storage) => storage.removeItem(former));
  keep(key, STORE);
}

// An answer moves on to the next clip, which the second click of a double click, or a held key, would answer unseen.
// Only buttons with `data-repeats` may be pressed that fast.
function ignoreRepeatedPresses() {
  const ignore = (event) => {
    if (!event.target.closest("button:not([data-repeats])")) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("click", (event) => event.detail > 1 && ignore(event), true);
  addEventListener("keydown", (event) => event.repeat && event.key === "Enter" && ignore(event), true);
}

// Start a page once it may use the storage, or listen to its events. A page that does so before Chromium's main process
// has registered it gets an empty storage that keeps nothing, and no error. An answer from that process rules this out.
// `refresh` reads the storage and shows the page, also whenever another open page has changed the answers.
async function startPage(refresh) {
  await Promise.allSettled([navigator.storage?.persisted?.()]);
  ignoreRepeatedPresses();
  dropStateOfOverwrittenPage();
  migrateAnswers();
  forget(sortedEntries().obsolete);
  listenToNotices(refresh);
  addEventListener("storage", (event) => [STORE, MEMORY].includes(event.key) && refresh());
  refresh();
}
