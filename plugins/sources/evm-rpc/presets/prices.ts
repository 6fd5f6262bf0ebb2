import { formatDuration, type JsonObject } from "../../../../core/plugin/index.ts"
import { INCIDENT_COMMENT, TOLERANCES, type Values } from "../../../shared/preset-values.ts"
import type { Inspected } from "../inspection/inspect.ts"
import { GATE_COMMENT, moveParameters, watchingWindow } from "./moves.ts"
import { decimalsOf, DEFAULT_SENTENCE, EVERY, is, labelOf, preset, unitOf, unless } from "./preset.ts"

/**
 * The divisors that turn a feed's time in ns, µs or ms into seconds, each with the size from which it applies. From
 * 1973 to the year 5138, the size of a time tells its unit.
 */
const SCALES = [9, 6, 3].map((digits) => ({ from: 10n ** BigInt(8 + digits), per: 10n ** BigInt(digits) }))

const TIME = "reads.feed.updatedAt"
const AGE = `block.timestamp - ${TIME} / (${SCALES.map(({ from, per }) => `${TIME} >= ${from} ? ${per} : `).join("")}1)`

const staleSentence = (ms: number, answer: string): string =>
  [
    "{% if event.reads.feed -%}",
    `{% set time = event.${TIME} -%}`,
    `{% set age = event.block.timestamp - time // (${SCALES.map(({ from, per }) => `${per} if time >= ${from} else `).join("")}1) -%}`,
    "{% set s = age | abs -%}",
    '{% set span = s ~ " s" if s < 120 else (s // 60) ~ " min" if s < 7200 else (s // 3600) ~ " h " ~ (s % 3600 // 60) ~ " min" if s < 172800 else (s // 86400) ~ " d" -%}',
    `{% if s <= ${ms / 1000} %}The feed was updated`,
    "{%- elif age < 0 %}The last update is dated {{ span }} in the future, so its age is not known",
    `{%- else %}No update for {{ span }}; the limit is ${formatDuration(ms)}{% endif %}. Its answer is {{ ${answer} }}.`,
    "{%- else %}The feed gives no answer.{% endif %}",
  ].join("\n")

export const feedStale = preset({
  name: "feed-stale",
  description: "A price feed has not been updated for too long.",
  parameters: [
    {
      name: "max_age",
      description: "the maximum age of the feed's answer; set it a little above the feed's heartbeat",
      type: "duration",
      default: "25h",
    },
    { ...EVERY, default: "30s" },
  ],
  misfit: (subject) => unless(is(subject, "price-feed"), subject, "a price feed"),
  generate: (feed, values) => {
    const { address, facts } = feed
    const { ms } = values.duration("max_age")
    const answer = `event.reads.feed.answer${facts.decimals === null ? "" : ` | units(${facts.decimals})`}`
    return [
      {
        title: `Price feed ${labelOf(feed)} is stale`,
        severity: "critical",
        selector: {
          kind: "state",
          every: values.duration("every").text,
          reads: {
            feed: {
              address,
              function:
                "function latestRoundData() view returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt)",
            },
          },
        },
        predicate: `!has(reads.feed) || abs(${AGE}) > ${ms / 1000}`,
        // A time in the future must not pass for an update when its day comes.
        gate: {
          type: "edge",
          resolves: `has(reads.feed) && abs(${AGE}) <= ${ms / 1000} && (!has(previous.reads.feed) || ${TIME} != previous.${TIME})`,
        },
        message: staleSentence(ms, answer),
        comments: {
          selector: "The feed is asked, because its events come from an aggregator that can be replaced.",
          predicate: `No answer, or one older than ${formatDuration(ms)}, or dated that far ahead. Its time may be in seconds, ms, µs or ns.`,
          gate: "One alert when it becomes stale, which resolves with the next update.",
        },
      },
    ]
  },
})

const needsVault = (subject: Inspected) =>
  unless(is(subject, "erc4626") || subject.facts.priceGetter !== null, subject, "a vault with a share price")

const priceRead = (vault: Inspected, values: Values): JsonObject => {
  const { asset, priceGetter } = vault.facts
  // Vaults scale the same getter differently, and a change in percent needs no decimals.
  if (priceGetter !== null)
    return { address: vault.address, function: `function ${priceGetter}() view returns (uint256)`, unit: "raw units" }
  return {
    address: vault.address,
    function: "function convertToAssets(uint256 shares) view returns (uint256)",
    args: [`${10n ** BigInt(decimalsOf(vault, values, "address"))}`],
    ...(typeof asset?.decimals === "number"
      ? { decimals: asset.decimals, unit: unitOf(asset) }
      : { unit: "base units" }),
  }
}

/**
 * Drafts a monitor of a vault's share price. `inWindow` is the condition for a move within the window, and `inStep`
 * that for the last two readings.
 */
const sharePrice = (vault: Inspected, values: Values, what: string, inWindow: string, inStep: string) => {
  const { within, draftOf } = watchingWindow(values)
  const shares = { address: vault.address, function: "function totalSupply() view returns (uint256)" }
  const hasValues = "has(reads.price) && has(reads.shares)"
  const hasMoved = `reads.shares > 0 && (${inWindow} || ${inStep})`
  return {
    ...draftOf({ price: priceRead(vault, values), shares }),
    predicate: `${hasValues} && ${hasMoved}`,
    gate: { type: "edge", resolves: `${hasValues} && !(${hasMoved})`, repeatWhen: inStep },
    message: `The share ${DEFAULT_SENTENCE}.`,
    comments: {
      selector:
        vault.facts.priceGetter === null
          ? "The price is what one whole share is worth in the vault's asset."
          : "The vault does not tell how its price is scaled. If you know, give the read decimals and a unit.",
      predicate: `${what} ${within}, at once or in steps. An empty vault has no price.`,
      gate: GATE_COMMENT,
    },
  } as const
}

/**
 * The condition that the vault has not been empty since its price had this extreme. A vault that was empty starts again
 * at another price.
 */
const sinceEmpty = (extreme: string) =>
  `(lowest.shares.value > 0 || ${extreme}.price.block.number > lowest.shares.block.number)`

export const sharePriceFell = preset({
  name: "share-price-fell",
  description: "A share of a vault loses value.",
  parameters: [
    {
      name: "percent",
      description: "the largest fall to ignore, in percent",
      type: "number",
      default: "0.01",
      range: TOLERANCES,
    },
    ...moveParameters("fall", "0.01").filter(({ name }) => name !== "percent"),
  ],
  wider: [{ percent: "0.1" }, { percent: "1" }, { percent: "5" }],
  misfit: needsVault,
  generate: (vault, values) => {
    const { shown, isExceededBy } = values.tolerance("percent")
    const isBelow = (price: string) => isExceededBy(`${price} - reads.price`, price)
    const inWindow = `${sinceEmpty("highest")} && ${isBelow("highest.price.value")}`
    const inStep = `has(previous.reads.price) && has(previous.reads.shares) && previous.reads.shares > 0 && ${isBelow("previous.reads.price")}`
    const draft = sharePrice(vault, values, `A fall of more than ${shown}`, inWindow, inStep)
    const gate = { ...draft.gate, incident: vault.address }
    const comments = { ...draft.comments, gate: `${GATE_COMMENT} ${INCIDENT_COMMENT}` }
    return [{ title: `Share price of ${labelOf(vault)} fell`, ...draft, gate, comments }]
  },
})

export const sharePriceRose = preset({
  name: "share-price-rose",
  description: "A share of a vault gains value faster than a yield explains, as when an attacker donates to it.",
  parameters: moveParameters("rise", "10"),
  wider: [{ percent: "25" }, { percent: "100" }],
  misfit: needsVault,
  generate: (vault, values) => {
    const { shown, isReachedBy } = values.percent("percent", 1000)
    const isAbove = (price: string) => `reads.price > ${price} && ${isReachedBy(`reads.price - ${price}`, price)}`
    const inWindow = `${sinceEmpty("lowest")} && ${isAbove("lowest.price.value")}`
    // The first deposit counts too, because an empty vault is the cheapest to inflate. Some have a price of 0 until then.
    const inStep = `has(previous.reads.price) && previous.reads.price > 0 && ${isAbove("previous.reads.price")}`
    const draft = sharePrice(vault, values, `A rise of ${shown}`, inWindow, inStep)
    return [{ title: `Share price of ${labelOf(vault)} rose`, ...draft }]
  },
})
