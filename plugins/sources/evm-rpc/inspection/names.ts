import { shortHex } from "../../../../core/plugin/index.ts"
import type { Contract } from "./contract.ts"
import type { Kind } from "./recognise.ts"

/** The noun for each kind of contract. A contract of several kinds gets the first noun that fits. */
const NOUNS: ReadonlyArray<readonly [Kind, string]> = [
  ["account", "account"],
  ["erc4626", "vault"],
  ["erc20", "token"],
  ["erc721", "collection"],
  ["safe", "Safe"],
  ["smart-account", "smart account"],
  ["timelock", "timelock"],
  ["governor", "governor"],
  ["zodiac-delay", "Delay module"],
  ["proxy-admin", "ProxyAdmin"],
  ["beacon", "beacon"],
  ["access-manager", "AccessManager"],
  ["price-feed", "feed"],
]

export const nounOf = ({ facts }: Contract): string =>
  NOUNS.find(([kind]) => facts.kinds.includes(kind))?.[1] ?? "contract"

/** Matches a word that is safe as a name. Messages show names as the operator's own words, so it allows no link, markup, look-alike letter or address. */
const PLAIN = /^(?!.*0x)(?=.{1,32}$)[a-z\d]+(?:(?:[ -]| \/ )[a-z\d]+){0,2}(?:\.[a-z])?$/i

const wordFor = (one: Contract): string | undefined => {
  const noun = nounOf(one)
  if (noun === "account") return undefined
  const words = [one.facts.name, noun === "contract" ? one.facts.sourceName : noun[0]!.toUpperCase() + noun.slice(1)]
  return words.find((word) => word !== null && PLAIN.test(word)) ?? undefined
}

/** Whether a contract is a ProxyAdmin or a beacon. Tools deploy those, so nobody on call knows their addresses. */
const isPlumbing = ({ facts }: Contract): boolean =>
  facts.kinds.includes("proxy-admin") || facts.kinds.includes("beacon")

/** Names a contract and its controllers for messages. Anyone can choose a symbol, so each name keeps the address: `USDC 0xA0b8…eB48`. */
export const namesOf = (own: Contract, controllers: ReadonlyArray<Contract>): Readonly<Record<string, string>> => {
  const alike = Map.groupBy([own, ...controllers], ({ address }) => shortHex(address).toLowerCase())
  return Object.fromEntries(
    alike.values().flatMap((group) =>
      group.flatMap((one) => {
        const word = wordFor(one)
        const role = one !== own && isPlumbing(one) ? ` (controls ${wordFor(own) ?? shortHex(own.address)})` : ""
        return word === undefined
          ? []
          : [[one.address, `${word} ${group.length > 1 ? one.address : shortHex(one.address)}${role}`] as const]
      }),
    ),
  )
}

/** Removes the names that a contract gives itself. A controller that came after the first inspection may belong to a thief, who chose them. */
export const nameless = ({ address, facts }: Contract): Contract => ({
  address,
  facts: { ...facts, name: null, sourceName: null },
})
