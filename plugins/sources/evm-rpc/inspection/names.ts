import { shortHex } from "../../../../core/plugin/index.ts"
import { describingStandardsOf, hasTrait } from "../standards/index.ts"
import type { Contract } from "./contract.ts"

const ownNounOf = ({ facts }: Contract): string | undefined =>
  describingStandardsOf(facts).flatMap(({ noun }) => noun ?? [])[0]

export const nounOf = (contract: Contract): string => ownNounOf(contract) ?? "contract"

/** Matches a word that is safe as a name. Messages show names as the operator's own words, so it allows no link, markup, look-alike letter or address. */
const PLAIN = /^(?!.*0x)(?=.{1,32}$)[a-z\d]+(?:(?:[ -]| \/ )[a-z\d]+){0,2}(?:\.[a-z])?$/i

const wordFor = (contract: Contract): string | undefined => {
  const { kinds, name, sourceName } = contract.facts
  if (kinds.includes("account")) return undefined
  const noun = ownNounOf(contract)
  const words = [name, noun === undefined ? sourceName : noun[0]!.toUpperCase() + noun.slice(1)]
  return words.find((word) => word !== null && PLAIN.test(word)) ?? undefined
}

/** Names a contract and its controllers for messages. Anyone can choose a symbol, so each name keeps the address: `USDC 0xA0b8…eB48`. */
export const namesOf = (own: Contract, controllers: ReadonlyArray<Contract>): Readonly<Record<string, string>> => {
  const alike = Map.groupBy([own, ...controllers], ({ address }) => shortHex(address).toLowerCase())
  return Object.fromEntries(
    alike.values().flatMap((group) =>
      group.flatMap((one) => {
        const word = wordFor(one)
        const role =
          one !== own && hasTrait(one.facts, "plumbing") ? ` (controls ${wordFor(own) ?? shortHex(own.address)})` : ""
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
