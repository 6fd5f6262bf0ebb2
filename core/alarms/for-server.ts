/* What `server` may import of this layer. */
export type { ContractPage, ContractView, Coverage } from "./contracts/contracts.ts"
export type { Holding } from "./contracts/holdings.ts"
export { lastMatches } from "./contracts/last-matches.ts"
export type { MissingPreset } from "./contracts/missing-presets.ts"
export {
  droppedBy,
  type Existing,
  type ExistingMonitor,
  matchesAlike,
  meaningOf,
  type PlacedMonitor,
  type PresetOrigin,
} from "./presets/offers/existing.ts"
export { hasLevels } from "./presets/offers/former-limits.ts"
export { type Names, newNames } from "./presets/offers/names.ts"
export {
  askedCandidate,
  type Candidate,
  distinct,
  isDue,
  makeOffers,
  type Offer,
  type OfferedMonitor,
  type Offers,
  presetsFor,
  type Subject,
  suggestedCandidates,
  takesMany,
  valuesText,
} from "./presets/offers/offers.ts"
export { about, type Outlook, outlookOf } from "./presets/offers/outlook.ts"
export {
  type GeneratedMonitor,
  type InspectionView,
  itemsOf,
  type PresetView,
  type Suggestion,
} from "./presets/presets.ts"
export { countRecent } from "./presets/recent-counts.ts"
export { previewMonitors, usualSuggestions } from "./watches/candidates.ts"
export { choicesOf } from "./watches/choices.ts"
export { blindSpotsInWatch, type ProfileView } from "./watches/profile.ts"
export { namedBeside } from "./watches/vouched.ts"
