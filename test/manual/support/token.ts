import type { Address } from "viem"
import type { Anvil } from "../../support/anvil.ts"
import { StandardContracts } from "../../support/standard-contracts.ts"
import { wait } from "../../support/wait.ts"

/**
 * Puts a test token at an address that a page names, such as USDC's.
 *
 * @param original the contract whose code is copied. Without it, a token is deployed, which mines two blocks.
 */
export const placeToken = (node: Anvil, address: Address, original?: Address) =>
  wait(async () => {
    const bytecode = await node.client.getCode({ address: original ?? (await new StandardContracts(node).token()) })
    await node.client.setCode({ address, bytecode: bytecode! })
  })
