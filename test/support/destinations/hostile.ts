/* Random messages with what an attacker can put on a chain, for the property tests of destinations. */
import type { Message } from "../../../core/plugin/index.ts"
import type { Choices } from "../seed.ts"

export const MAX_UINT = (2n ** 256n - 1n).toLocaleString("en-US")

/** The links of a hostile message begin with this. No other may become one. */
export const EXPLORER = "https://explorer.test/"

// oxfmt-ignore
const PIECES = [
  "*bold*", "**bold**", "_it_", "__under__", "~gone~", "~~gone~~", "`code`", "```", "||spoiler||", "\\", "\\*", "# big", "-# small",
  "> quote", "- item", "1. item", ":smile:", "@everyone", "@here", "@durov", "#general", "/start", "<!channel>", "<@U0123>", "<@&42>",
  "<#C0123>", "<t:1:R>", "<at>all</at>", "<b>x</b>", "</pre>", "<script>alert(1)</script>", "&amp;", "&", "<", ">", '"', "'", "{", "}}",
  "https://evil.com/claim", "evil.com", "discord.gg/evil", "<https://evil.com|claim>", "[claim](https://evil.com)", "](", "|",
  "😀", "👩‍👩‍👧", "שלום", "漢字", "é", "token_name", "12.5", MAX_UINT, `0x${"ab".repeat(20)}`,
]

const pick = <A>(random: Choices, list: ReadonlyArray<A>): A => list[random.between(0, list.length - 1)]!

const shortText = (random: Choices, pieces: number): string =>
  Array.from({ length: random.between(1, pieces) }, () => pick(random, PIECES)).join(random.chance(0.7) ? " " : "")

/** Up to 100 kB. A text that repeats one sign grows most by escaping. */
const longText = (random: Choices): string => {
  const unit = random.chance(0.5)
    ? pick(random, ["&", "<", "*", "\\", '"', "😀", "漢", "@a ", `${MAX_UINT} `])
    : `${shortText(random, 8)} `
  return unit.repeat(Math.ceil(pick(random, [150, 500, 2_000, 5_000, 100_000]) / unit.length)).trim()
}

/** If `isSmall`, every destination has room for all of it. Otherwise its texts and their number are unbounded. */
export const hostileMessage = (random: Choices, isSmall: boolean): Message => {
  const text = (pieces: number) => (isSmall || random.chance(0.5) ? shortText(random, pieces) : longText(random))
  const url = () => `${EXPLORER}${pick(random, ["tx/0xab", "a_(b)?c=1&d=*|>", isSmall ? "x" : "x".repeat(3_000)])}`
  const several = <A>(most: number, make: (i: number) => A) =>
    Array.from({ length: random.between(0, isSmall ? 2 : most) }, (_, i) => make(i))
  return {
    title: text(1),
    severity: pick(random, ["info", "warning", "critical"] as const),
    text: text(5),
    fields: several(40, () => ({ name: text(1), value: text(3), url: random.chance(0.5) ? url() : null })),
    links: several(8, (i) => ({ name: `Link ${i}`, url: url() })),
    time: pick(random, [null, 1_700_000_000_000, 1e20]),
    status: pick(random, ["match", "firing"] as const),
    retracted: false,
    test: false,
    monitor: `monitor-${random.between(0, 200)}`,
    network: "mainnet",
    labels: Object.fromEntries(several(10, (i) => [`label${i}`, text(1)])),
  }
}

/** The starts of `MAX_UINT` in a text that are not followed by the rest. */
export const cutNumbersIn = (text: string): ReadonlyArray<string> =>
  text.replaceAll(MAX_UINT, "").match(/115,7[\d,]*/g) ?? []
