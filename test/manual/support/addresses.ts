/* The addresses that the pages use. The people and the hot wallet are accounts of anvil, so they can send. */
export { USDC, WETH } from "../../support/constants.ts"

export const DAI = "0x6B175474E89094C44Da98b954EedeAC495271d0F"

export const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
export const BOB = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"
export const CAROL = "0x90F79bf6EB2c4f870365E785982E1f101E93b906"
export const HOT_WALLET = "0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65"
