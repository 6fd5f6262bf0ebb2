import { Store, useStore } from "../api/store.ts"
import { Select } from "../ui/fields.tsx"

const KEY = "blockwatcher theme"

const THEMES = [
  { value: "", label: "System theme" },
  { value: "light", label: "Light theme" },
  { value: "dark", label: "Dark theme" },
]

const theme = new Store("")

theme.subscribe(() => (document.documentElement.style.colorScheme = theme.get()))

try {
  theme.set(localStorage.getItem(KEY) ?? "")
  theme.subscribe(() => localStorage.setItem(KEY, theme.get()))
} catch {
  // The browser forbids storage, so a choice lasts until the page is loaded again.
}

export const ThemeSelect = () => (
  <Select label="Theme" isLabelHidden options={THEMES} value={useStore(theme)} onChange={(value) => theme.set(value)} />
)
