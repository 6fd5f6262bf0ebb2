/*
 * A watch stores its inspections, and gives them to the presets again after an upgrade. Core cannot convert their facts,
 * because it knows no chain. So they are converted here, on their way into a preset, and stay stored as they are.
 *
 * Converted facts must generate the monitors that their release generated. Otherwise their fingerprint changes, and the
 * watch discards the inspection. So a fact that an inspection lacks gets a value that adds no monitor and changes none.
 */
import { Record } from "effect"
import { type Inspection, oncePerObject, type Preset } from "../../../../core/plugin/index.ts"
import type { OwnFacts } from "../inspection/contract.ts"
import { type Holdings, NO_HOLDINGS } from "../inspection/holdings/holdings.ts"
import type { Facts, Inspected } from "../inspection/inspect.ts"
import type { Settings } from "../inspection/settings/settings.ts"

type MayLack<A, Key extends keyof A> = Omit<A, Key> & Partial<Pick<A, Key>>

type LaterOwnFact = "safeLikeValues" | "members" | "hidesMembers" | "grants" | "unreadLibraries"
type LaterFact = "isWatched" | "readsSafeQueues" | "pointers" | "undeployed" | "knowsOtherActs"
type LaterSetting = "members" | "restricted" | "hidesMembers" | "knowsEmpowered" | "unwatchedOfficers" | "unreadGetters"

type StoredOwnFacts = MayLack<OwnFacts, LaterOwnFact>
type StoredSettings = MayLack<Settings, LaterSetting>

/** The facts as any release may have stored them. */
type StoredFacts = MayLack<
  Omit<Facts, "controllers" | "holdings" | "settings" | "controllerSettings">,
  LaterOwnFact | LaterFact
> & {
  readonly controllers: ReadonlyArray<{ readonly address: string; readonly facts: StoredOwnFacts }>
  readonly holdings: MayLack<Holdings, "outline">
  readonly settings?: StoredSettings | undefined
  readonly controllerSettings?: Readonly<Record<string, StoredSettings>>
}

const OWN_FACTS_WHERE_ABSENT: Pick<OwnFacts, LaterOwnFact> = {
  safeLikeValues: [],
  members: [],
  hidesMembers: true,
  grants: {},
  unreadLibraries: [],
}

const completeSettings = (stored: StoredSettings): Settings => ({
  members: [],
  restricted: [],
  hidesMembers: true,
  knowsEmpowered: stored.members !== undefined,
  unwatchedOfficers: [],
  unreadGetters: [],
  ...stored,
})

/**
 * Converts stored facts to today's shape.
 *
 * - 0.5.0 stored no `isWatched`, `readsSafeQueues` or `settings`, and no `outline` of the holdings.
 * - Releases up to 0.6.0 stored no `pointers`, `undeployed` or `safeLikeValues`, and did not look for who is empowered to
 *   change settings.
 * - Releases up to 0.7.0 stored no `unreadLibraries` or `unreadGetters`, and of the roles only `hidesRoles`.
 * - Releases up to 0.8.0 did not look for `controllerSettings`, or for the calls of a controlling Safe.
 */
const readFacts = oncePerObject((stored: StoredFacts): Facts => ({
  ...OWN_FACTS_WHERE_ABSENT,
  isWatched: false,
  readsSafeQueues: false,
  pointers: [],
  undeployed: [],
  knowsOtherActs: stored.controllerSettings !== undefined,
  ...stored,
  controllers: stored.controllers.map((one) => ({ ...one, facts: { ...OWN_FACTS_WHERE_ABSENT, ...one.facts } })),
  holdings: { outline: NO_HOLDINGS.outline, ...stored.holdings },
  settings: stored.settings && completeSettings(stored.settings),
  controllerSettings: Record.map(stored.controllerSettings ?? {}, completeSettings),
}))

const read = (inspection: Inspection<StoredFacts>): Inspected => ({ ...inspection, facts: readFacts(inspection.facts) })

/** Lets a preset take the inspections of any release. */
export const readingStoredFacts = (preset: Preset<Facts>): Preset<StoredFacts> => {
  const { optIn, advise, ...rest } = preset
  return {
    ...rest,
    misfit: (subject, values) => preset.misfit(read(subject), values),
    generate: (subject, values, inspected) => preset.generate(read(subject), values, Record.map(inspected, read)),
    ...(optIn && { optIn: (subject) => optIn(read(subject)) }),
    ...(advise && {
      advise: (subject, fired, inspected) => advise(read(subject), fired, inspected && Record.map(inspected, read)),
    }),
  }
}
