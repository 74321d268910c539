// Applies a filter's choice at once. Without JavaScript, the form's button does that.

const isChoice = (control) => control.matches?.(".filter :is(select, [type=date])");
const focusKey = "bakewatch-filter";

// Arrow keys and typing change a closed list or a date at every step. Those changes wait for Enter.
let isKeyBeingHandled = false, waitingControl;

for (const type of ["keydown", "keypress"]) {
  document.addEventListener(type, (event) => {
    if (event.key !== "Enter") {
      isKeyBeingHandled = true;
      setTimeout(() => (isKeyBeingHandled = false));
    } else if (event.target === waitingControl) {
      event.preventDefault();
      apply(event.target);
    }
  });
}

document.addEventListener("change", ({ target }) => {
  if (!isChoice(target)) return;
  if (isKeyBeingHandled) waitingControl = target;
  else apply(target);
});

function apply(control) {
  waitingControl = undefined;
  control.form.requestSubmit();
  try {
    sessionStorage.setItem(focusKey, control.name);
  } catch {} // storage may be turned off, which costs only the focus
}

// The next page goes on where the keyboard was.
try {
  const name = sessionStorage.getItem(focusKey);
  sessionStorage.removeItem(focusKey);
  if (name) document.querySelector(`.filter [name="${CSS.escape(name)}"]`)?.focus();
} catch {}

// After Back, browsers restore the choice that led away, which isn't that of the list.
addEventListener("pageshow", ({ persisted }) => {
  const [navigation] = performance.getEntriesByType("navigation");
  if (persisted || navigation?.type === "back_forward") setTimeout(() => document.querySelector(".filter:has(select)")?.reset());
});
