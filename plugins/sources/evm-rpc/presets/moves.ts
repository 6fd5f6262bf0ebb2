import { formatDuration, type JsonObject, type PresetParameter } from "../../../../core/plugin/index.ts"
import { levelParameters, type Values, windowParameters } from "../../../shared/preset-values.ts"
import { MAX_KEPT_VALUES } from "../selectors/state.ts"
import { DEFAULT_SENTENCE, type Draft, EVERY, is, labelOf, preset, unitOf, unless } from "./preset.ts"

/* Presets for a value that moves by a share within a window of time, and so need no amount. */

export const OFTEN: PresetParameter = { ...EVERY, default: "30s" }

export const moveParameters = (...given: Parameters<typeof windowParameters>): ReadonlyArray<PresetParameter> => [
  ...windowParameters(...given),
  OFTEN,
]

/**
 * Reads `every` and `window`, and returns what the monitors that watch a value over a window share. Call it once for
 * each set of values.
 */
export const watchingWindow = (values: Values) => {
  const every = values.duration("every")
  const window = values.duration("window", 7)
  return {
    windowMs: window.ms,
    /** How many reads a monitor can keep for so long. */
    maxReads: Math.floor(MAX_KEPT_VALUES / (window.ms / every.ms + 2)),
    within: `within ${formatDuration(window.ms)}`,
    draftOf: (reads: JsonObject): Pick<Draft, "severity" | "selector" | "message"> => ({
      severity: "critical",
      selector: { kind: "state", every: every.text, window: window.text, include: ["transaction"], reads },
      message: `The ${DEFAULT_SENTENCE}.`,
    }),
  }
}

export const GATE_COMMENT =
  "One alert for as long as the change is in the window. Another large step is reported again."

const PERCENT = "10"

/**
 * Drafts a monitor that alerts when the integer at `path` in `reads` rises or falls by `percent` within the window.
 * With `hasLevels`, only a rise of 25 % or a fall of 50 % is critical.
 */
const movesOf = (
  values: Values,
  reads: JsonObject,
  path: string,
  why: string,
  hasLevels = false,
): Omit<Draft, "title"> => {
  const { shown, isReachedBy } = values.percent("percent", 1000, PERCENT)
  const { within, draftOf } = watchingWindow(values)
  const moved = (extreme: string, change: string) =>
    `${extreme}.${change} > 0 && ${isReachedBy(`${extreme}.${change}`, `abs(${extreme}.value)`)}`
  const fell = moved(`highest.${path}`, "fall")
  const rose = moved(`lowest.${path}`, "rise")
  const now = `reads.${path}`
  const before = `previous.reads.${path}`
  const jumped = `has(${before}) && ${now} != ${before} && ${isReachedBy(`abs(${now} - ${before})`, `abs(${before})`)}`
  // A first mint is a rise from nothing, and no alarm. While that is in the window, only a large further step is one.
  const isNoStart = `lowest.${path}.value != 0 || ${jumped} && ${before} != 0`
  return {
    ...draftOf(reads),
    ...(hasLevels && { severity: "warning" }),
    predicate: `has(highest.${path}) && (${fell} || ${rose} && (${isNoStart}))`,
    gate: {
      type: "edge",
      resolves: `has(highest.${path}) && !(${fell} || ${rose})`,
      repeatWhen: jumped,
      ...(hasLevels && {
        criticalWhen: `lowest.${path}.rise * 4 >= lowest.${path}.value || highest.${path}.fall * 2 >= highest.${path}.value`,
      }),
    },
    comments: {
      selector: why,
      predicate: `A fall or rise of ${shown} ${within}, at once or in steps.`,
      gate: hasLevels ? `${GATE_COMMENT} A rise of 25 % or a fall of 50 % is critical.` : GATE_COMMENT,
    },
  }
}

const WIDER = [{ percent: "25" }, { percent: "50" }, { percent: "90" }]

export const supplyChanged = preset({
  name: "supply-changed",
  description: "The supply of a token rises or falls sharply.",
  parameters: [
    ...levelParameters(
      "change",
      PERCENT,
      "10, or a rise of 25 or a fall of 50 for a token that is minted against deposits",
    ),
    OFTEN,
  ],
  wider: WIDER,
  // A vault's supply follows its deposits. Shares that are minted for nothing lower their price.
  misfit: (subject) =>
    unless(is(subject, "erc20") && !is(subject, "erc4626"), subject, "an ERC-20 token that is no vault"),
  generate: (token, values) => {
    const { address, facts } = token
    const supply = {
      address,
      function: "function totalSupply() view returns (uint256)",
      ...(facts.decimals !== null && { decimals: facts.decimals, unit: unitOf(facts) }),
    }
    const why = "The supply itself is read, because tokens can be minted without any event."
    const hasLevels = facts.isReceipt && values.text("percent") === undefined
    return [{ title: `Supply of ${labelOf(token)} changed`, ...movesOf(values, { supply }, "supply", why, hasLevels) }]
  },
})

export const priceMoved = preset({
  name: "price-moved",
  description: "The answer of a price feed rises or falls sharply.",
  parameters: moveParameters("change", PERCENT),
  wider: WIDER,
  misfit: (subject) => unless(is(subject, "price-feed"), subject, "a price feed"),
  generate: (subject, values) => {
    const { address, facts } = subject
    const feed = {
      address,
      function: "function latestRoundData() view returns (uint80 roundId, int256 price)",
      ...(facts.decimals !== null && { decimals: facts.decimals }),
    }
    const why = "The feed is asked, because its events come from an aggregator that can be replaced."
    return [{ title: `Price of ${labelOf(subject)} moved`, ...movesOf(values, { feed }, "feed.price", why) }]
  },
})
