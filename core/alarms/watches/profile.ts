/* What people are shown of a watched address: who controls it, which code it runs, and what stays unseen. No node is asked. */
import { oncePerObject } from "../../base/shared-values.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { Derivation } from "../../model/watch.ts"
import type { Inspection } from "../../plugin/contract/preset.ts"
import { choicesOf } from "./choices.ts"
import { unpack } from "./packing.ts"
import { type Profile, stateOf } from "./state.ts"

export interface ProfileView extends Profile {
  /** The ids of the monitors that watch its controllers. */
  readonly controllerMonitors: ReadonlyArray<string>
}

/** The blind spots that an address still has when it is in a watch. */
export const blindSpotsInWatch = ({
  blindSpots,
  closedByWatch,
}: Pick<Inspection, "blindSpots" | "closedByWatch">): ReadonlyArray<string> => [
  ...new Set(blindSpots).difference(new Set(closedByWatch)),
]

/** The part of an inspection that a derivation stores for people. It leaves out the blind spots that a watch closes. */
export const profileOf = (inspection: Inspection): Profile => {
  const { control = null, signers = [], proxies, holdings = [] } = inspection
  return {
    control: control && [...control, ...signers],
    ...(inspection.parties && { parties: inspection.parties }),
    proxies: proxies.map(({ kind, implementations }) => ({ kind, implementations })),
    held: holdings,
    blindSpots: blindSpotsInWatch(inspection),
  }
}

const OF_EARLIER_RELEASE =
  "It was last inspected by an earlier release, which watched none of a contract's own settings and listed fewer blind spots. It is inspected again within a day."

/** Makes the profile that was not recorded from the newest stored inspection. Null if that cannot be read. */
const profileFromFindings = oncePerObject((derivation: Derivation): Profile | null => {
  // The fingerprint does not matter here, because it is only about the facts that presets read.
  const [, { inspections }] = unpack(stateOf(derivation).findings)
  const [inspection] = inspections.values()
  if (inspection === undefined) return null
  return profileOf({ ...inspection, blindSpots: [OF_EARLIER_RELEASE, ...(inspection.blindSpots ?? [])] })
})

/**
 * The profile of the address with an `addressKey`. The presets that its watch leaves out count as blind spots. Null if
 * the address is in no watch, or no inspection of it is stored.
 */
export const profileView = ({ watches }: Catalog, key: string): ProfileView | null => {
  const entry = watches.addresses.get(key)
  const derivation = watches.derivations.get(key)
  if (entry === undefined || derivation === undefined) return null
  const { profile: recorded, isProfileUnrecorded, usual } = stateOf(derivation)
  const profile = isProfileUnrecorded ? profileFromFindings(derivation) : recorded
  if (profile === null) return null
  const choices = choicesOf(watches.all.get(entry.watch)!.definition, entry.written)
  const leftOut = usual.filter((preset) => choices[preset] === false)
  return {
    ...profile,
    blindSpots: [...leftOut.map((preset) => `Its watch leaves out the preset ${preset}.`), ...profile.blindSpots],
    controllerMonitors: derivation.ofControllers ?? [],
  }
}
