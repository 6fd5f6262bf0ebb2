/** The usual reads of each standard, by the kind that `inspectAddress` recognises. */
const STANDARDS: Readonly<Record<string, readonly [title: string, ...functions: Array<string>]>> = {
  erc20: [
    "ERC-20",
    "totalSupply() view returns (uint256)",
    "balanceOf(address account) view returns (uint256)",
    "allowance(address owner, address spender) view returns (uint256)",
  ],
  erc4626: [
    "ERC-4626",
    "totalAssets() view returns (uint256)",
    "convertToAssets(uint256 shares) view returns (uint256)",
    "maxWithdraw(address owner) view returns (uint256)",
  ],
  erc721: ["ERC-721", "ownerOf(uint256 tokenId) view returns (address)"],
  "price-feed": [
    "Price feed",
    "latestRoundData() view returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound)",
  ],
  ownable: ["Ownable", "owner() view returns (address)"],
  pausable: ["Pausable", "paused() view returns (bool)"],
  "access-control": ["Roles", "hasRole(bytes32 role, address account) view returns (bool)"],
  safe: [
    "Safe",
    "getOwners() view returns (address[])",
    "getThreshold() view returns (uint256)",
    "nonce() view returns (uint256)",
  ],
  timelock: ["Timelock", "getMinDelay() view returns (uint256)"],
  beacon: ["Beacon", "implementation() view returns (address)"],
}

/** The usual functions to read, with the title of their standard. Those of the recognised kinds come first. */
export const standardFunctions = (kinds: ReadonlyArray<string>) =>
  Object.entries(STANDARDS)
    .toSorted(([a], [b]) => Number(kinds.includes(b)) - Number(kinds.includes(a)))
    .flatMap(([, [title, ...functions]]) => functions.map((one) => ({ title, signature: `function ${one}` })))

/** Whose decimals the result of a standard function has: the contract's own, or those of a vault's asset. */
export const UNIT_OF: ReadonlyMap<string, "own" | "asset"> = new Map([
  ["totalSupply", "own"],
  ["balanceOf", "own"],
  ["allowance", "own"],
  ["latestRoundData", "own"],
  ["totalAssets", "asset"],
  ["convertToAssets", "asset"],
  ["maxWithdraw", "asset"],
])
