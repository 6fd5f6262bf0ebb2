import { counted, firstFew, type Interest } from "../../../../core/plugin/index.ts"
import { AddressIndex } from "../../../shared/blocks/addresses.ts"
import { addressFormatOf, addressOfScript } from "../address.ts"
import type { Chain } from "../chains.ts"
import type { Header } from "../node.ts"
import { inputsOf, type RawBlock } from "../raw-block.ts"
import type { SpendSelector } from "../selector.ts"
import { revealedBy } from "./revealed.ts"

/** Why a block, or its transaction at a position, has no event for a selector. */
export const describeInputs = (
  chain: Chain,
  interest: Interest<SpendSelector>,
  { height }: Header,
  { transactions }: RawBlock,
  position: number | null,
): ReadonlyArray<string> => {
  const inputs = transactions.filter((_, i) => i > 0 && (position ?? i) === i).flatMap(inputsOf)
  const index = new AddressIndex<true>(addressFormatOf(chain).parse)
  index.add(true, interest.selector.from, interest)
  const shown = inputs.flatMap((input) =>
    revealedBy(input)
      .scripts.map((script) => addressOfScript(chain, Buffer.from(script, "hex")))
      .filter((address) => index.find(address, height).length > 0)
      .map(
        (address) => `${address} spends the coin ${input.outpoint}, but no node gives its amount; that needs txindex.`,
      ),
  )
  if (shown.length > 0) return shown.slice(0, 3)
  const outpoints = inputs.map(({ outpoint }) => outpoint)
  return [
    "No input is known to spend a coin of an address that the selector watched in this block.",
    position === null
      ? `The block has ${counted(inputs.length, "input")}.`
      : `The transaction spends ${inputs.length === 0 ? "no coin" : firstFew(outpoints, 3)}.`,
  ]
}
