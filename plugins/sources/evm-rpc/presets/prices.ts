import { formatDuration } from "../../../../core/plugin/index.ts"
import { decimalsOf, DEFAULT_SENTENCE, EVERY, is, labelOf, preset, unitOf, unless } from "./preset.ts"

export const feedStale = preset({
  name: "feed-stale",
  description: "A price feed has not been updated for too long.",
  parameters: [
    {
      name: "max_age",
      description: "the oldest that its answer may be: a little more than the feed's heartbeat",
      type: "duration",
      default: "25h",
    },
    EVERY,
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
        predicate: `!has(reads.feed) || block.timestamp - reads.feed.updatedAt > ${ms / 1000}`,
        gate: { type: "edge" },
        message: `{% if event.reads.feed %}The feed's answer {{ ${answer} }} is from {{ event.reads.feed.updatedAt | date("%F %T") }} UTC, and may be ${formatDuration(ms)} old at most.{% else %}The feed gives no answer.{% endif %}`,
        comments: {
          selector: "The feed is asked, because its events come from an aggregator that can be replaced.",
          predicate: `No answer, or one older than ${formatDuration(ms)}, in seconds.`,
          gate: "One alert when it becomes stale, which resolves with the next update.",
        },
      },
    ]
  },
})

const PERCENT_DECIMALS = 4
const WHOLE = 100n * 10n ** BigInt(PERCENT_DECIMALS)

export const sharePriceFell = preset({
  name: "share-price-fell",
  description: "A share of a vault is worth less than at the last reading.",
  parameters: [
    { name: "percent", description: "the largest fall to ignore, in percent", type: "number", default: "0.01" },
    EVERY,
  ],
  misfit: (subject) => unless(is(subject, "erc4626"), subject, "an ERC-4626 vault"),
  generate: (vault, values) => {
    const { address, facts } = vault
    const fall = values.amount("percent", PERCENT_DECIMALS)
    if (fall.value >= WHOLE) values.refuse("percent", "is not below 100")
    const worth = (reads: string) => `{{ ${reads}.price | units(${facts.asset?.decimals}) }} ${unitOf(facts.asset!)}`
    return [
      {
        title: `Share price of ${labelOf(vault)} fell`,
        severity: "critical",
        selector: {
          kind: "state",
          every: values.duration("every").text,
          reads: {
            price: {
              address,
              function: "function convertToAssets(uint256 shares) view returns (uint256)",
              args: [`${10n ** BigInt(decimalsOf(vault, values, "address"))}`],
            },
            shares: { address, function: "function totalSupply() view returns (uint256)" },
          },
        },
        predicate: `has(previous.reads.price) && reads.shares > 0 && previous.reads.shares > 0 && reads.price * ${WHOLE} < previous.reads.price * ${WHOLE - fall.value}`,
        message:
          typeof facts.asset?.decimals === "number"
            ? `One share is worth ${worth("event.reads")}, and was worth ${worth("event.previous.reads")}.`
            : DEFAULT_SENTENCE,
        comments: {
          selector: "The price is what one whole share is worth in the vault's asset.",
          predicate: `A fall of more than ${fall.shown}% between two readings. An empty vault has no price.`,
        },
      },
    ]
  },
})
