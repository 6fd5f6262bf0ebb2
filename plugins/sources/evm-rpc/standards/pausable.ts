import { firstFew } from "../../../../core/plugin/index.ts"
import { bitsIn, type Sentence, getter, standard, withUnindexed } from "./standard.ts"

/** Names the bits that are set in a mask of pause switches, as EigenLayer has them. */
const switchesIn = (bits: bigint): string => {
  const on = bitsIn(bits)
  return on.length === 256 ? "everything" : `the switch${on.length === 1 ? "" : "es"} ${firstFew(on, 8)}`
}

/**
 * Words a pause event that logs a mask of switches. Other contracts log a time in that place, so here the argument's
 * name counts.
 */
const pauseOf =
  (some: (switches: string) => string, none: string): Sentence =>
  ([, status]) =>
    /^(?:switches|newPausedStatus)$/.test(status!.name)
      ? `{0} ${status!.quantity ? some(switchesIn(status!.quantity)) : none}`
      : null

export const PAUSE_EVENTS = {
  usual: withUnindexed({
    "Paused(address indexed account)": "{0} paused it",
    "Unpaused(address indexed account)": "{0} ended the pause",
    "Pause()": null,
    "Unpause()": null,
  }),
  /** EigenLayer's events, which give the switches that are on afterwards. */
  switches: withUnindexed({
    "Paused(address indexed account, uint256 switches)": pauseOf((switches) => `paused ${switches}`, "paused nothing"),
    "Unpaused(address indexed account, uint256 switches)": pauseOf(
      (switches) => `left ${switches} paused`,
      "ended the pause",
    ),
  }),
  rarer: { "Paused()": null, "Unpaused()": null },
}

export const pausable = standard({
  description: "a pause switch",
  noun: null,
  // Some contracts have a switch in each bit.
  probes: { paused: getter("paused()", "uint256") },
  traits: ["feature"],
  control: null,
  controlEvents: { ...PAUSE_EVENTS.usual, ...PAUSE_EVENTS.switches, ...PAUSE_EVENTS.rarer },
  functions: { other: { "pause()": "pauses {to}", "unpause()": "ends the pause of {to}" } },
})
