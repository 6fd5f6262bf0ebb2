import { oneLine } from "../../base/defang.ts"
import { pastedId } from "../../base/explorer-link.ts"
import { formatDuration } from "../../base/format.ts"
import { shortPeriodMs } from "../../model/duration.ts"
import type { Problem } from "../../model/problem.ts"
import { DEPOSITS, type PresetChoices } from "../../model/watch.ts"
import type { PresetParameter } from "../../plugin/contract/preset.ts"
import { addressMessage, type WatchableSource } from "./address.ts"

const listed = (names: ReadonlyArray<string>): string => [...new Set(names)].join(", ") || "none"

const NUMBERS = {
  number: { read: (text: string) => Number(text.replaceAll(/[,_]|\s*%$/g, "")), show: String },
  duration: { read: shortPeriodMs, show: (ms: number) => formatDuration(ms) },
}

/** Whether a number has a comma that does not separate thousands, as `2,5` and `0,500` have. */
const hasDecimalComma = (text: string): boolean => {
  const digits = /^[\d.,]*/.exec(text)![0]
  return digits.includes(",") && !/^[1-9]\d{0,2}(?:,\d{3})+(?:\.\d+)?$/.test(digits)
}

const rangeFault = (text: string, { type, range }: PresetParameter): string | null => {
  if (range === undefined) return null
  const { read, show } = NUMBERS[type === "duration" ? type : "number"]
  return read(text) >= range[0] && read(text) <= range[1] ? null : `is not from ${show(range[0])} to ${show(range[1])}`
}

/**
 * Says why no address could take a value, or returns null. Limits such as decimals are known only once an address is
 * inspected.
 */
const valueFault = (
  text: string,
  parameter: PresetParameter,
  sources: ReadonlyArray<WatchableSource>,
): string | null => {
  const { type } = parameter
  const shown = `'${oneLine(text, 60)}'`
  if (text === "" || type === "text") return null
  if (type !== "address") {
    if (type !== "duration" && hasDecimalComma(text))
      return `${shown} is ambiguous; a comma separates thousands, and a point the decimals, as in 250,000.5`
    const [form, example] =
      type === "duration"
        ? [/^\d.*[a-z]$/i, "a time such as 15m, 25h or 7d"]
        : [/^\.?\d/, "a number such as 30, 1.5 or 250,000"]
    const fault = form.test(text) ? rangeFault(text, parameter) : `is not ${example}`
    return fault && `${shown} ${fault}`
  }
  const wrong = text
    .match(/[^\s,;"'[\]]+/g)
    ?.find((item) => sources.every(({ format }) => format.parse(pastedId(item)) === null))
  return wrong === undefined ? null : addressMessage(sources[0]!, wrong)
}

/** Checks presets, their parameters, and the form of their values. Each must fit one of the sources. */
export const choiceProblems = (
  choices: PresetChoices | undefined,
  sources: ReadonlyArray<WatchableSource>,
): ReadonlyArray<Problem> =>
  Object.entries(choices ?? {}).flatMap(([name, choice]): ReadonlyArray<Problem> => {
    const path = oneLine(name, 100)
    if (name === DEPOSITS) {
      const message = `a watch is for alarms, and leaves out ${DEPOSITS}; write its monitors with blockwatcher add`
      return choice === false ? [] : [{ path, message }]
    }
    const presets = sources.flatMap((source) => source.presets)
    const named = presets.filter((preset) => preset.name === name)
    if (named.length === 0) {
      const known = presets.map((preset) => preset.name).filter((one) => one !== DEPOSITS)
      return [{ path, message: `is not a preset; there are: ${listed(known)}` }]
    }
    const parameters = named.flatMap((preset) => preset.parameters)
    return Object.entries(choice).flatMap(([key, value]) => {
      const faults = parameters
        .filter((one) => one.name === key)
        .map((one) => valueFault(`${value}`.trim(), one, sources))
      if (faults.includes(null)) return []
      const message =
        faults[0] ?? `is not a parameter of this preset, which has ${listed(parameters.map((one) => one.name))}`
      return [{ path: `${path}.${oneLine(key, 100)}`, message }]
    })
  })
