import { Record } from "effect"
import type { PresetChoices, WatchDefinition, WatchedAddress } from "../../model/watch.ts"
import type { PresetValues } from "../../plugin/contract/preset.ts"

/** A preset that a watch names. */
export interface ChosenPreset {
  readonly values: PresetValues
  /** Whether the address itself names the preset, and so gets it even if it does not seem to fit. */
  readonly isOwn: boolean
}

/**
 * What a watch says about each preset of an address, by its name. Without a choice, an address gets a preset if it
 * fits.
 */
export type Choices = Readonly<Record<string, ChosenPreset | false>>

const valuesOf = (choice: PresetChoices[string] | undefined): PresetValues =>
  typeof choice === "object" ? Record.map(choice, (value) => `${value}`.trim()) : {}

/** The choices of an address override those of its watch, value by value. A blank value stands for the default. */
export const choicesOf = (
  { presets: ofWatch = {} }: Pick<WatchDefinition, "presets">,
  { presets: ofAddress = {} }: Pick<WatchedAddress, "presets">,
): Choices =>
  Record.map({ ...ofWatch, ...ofAddress }, (choice, name) => {
    if (choice === false) return false
    const values = Record.filter({ ...valuesOf(ofWatch[name]), ...valuesOf(ofAddress[name]) }, (value) => value !== "")
    return { values, isOwn: Object.hasOwn(ofAddress, name) }
  })
