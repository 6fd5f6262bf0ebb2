export const CHAIN_ID = 31_337 as const

/** The port of the demo's node, unless the user chooses one. The node takes a free port if this one is in use. */
export const USUAL_PORT = 8545
