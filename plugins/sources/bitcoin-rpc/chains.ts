/** What differs between the chains that share Bitcoin's API. */
export interface Chain {
  /** The name of the chain in messages, such as "Bitcoin testnet4". */
  readonly title: string
  readonly unit: string
  readonly genesis: string
  /** The first byte of a base58 address that pays to a key's hash, and of one that pays to a script's hash. */
  readonly keyPrefix: number
  readonly scriptPrefix: number
  /** What `scriptPrefix` once was. Nodes still accept it, so one script has two addresses. */
  readonly oldScriptPrefix?: number
  /** The start of bech32 addresses, if the chain has SegWit. */
  readonly bech32?: string
  /** The data that its blocks hold beyond Bitcoin's format: confidential payments, or a proof of merged mining. */
  readonly extension?: "mweb" | "auxpow"
  /** The time between blocks that it aims at. */
  readonly blockMs: number
  /** In whole coins, a fee that is far above the usual ones. */
  readonly highFee: string
  /** The kind of network. A test network can go long without a block, and a local one mines on demand. */
  readonly network: "main" | "test" | "local"
  readonly explorer?: string
}

export const DECIMALS = 8

const BITCOIN = { unit: "BTC", highFee: "0.01", blockMs: 600_000 }
const LITECOIN = { unit: "LTC", highFee: "0.01", blockMs: 150_000, extension: "mweb" } as const
const DOGECOIN = { unit: "DOGE", highFee: "100", blockMs: 60_000, extension: "auxpow" } as const

const TEST = { network: "test", keyPrefix: 0x6f, scriptPrefix: 0xc4 } as const
const BITCOIN_TEST = { ...BITCOIN, ...TEST, bech32: "tb" }
const LITECOIN_TEST = { ...LITECOIN, ...TEST, scriptPrefix: 0x3a, oldScriptPrefix: 0xc4 }

const TABLE = {
  bitcoin: {
    ...BITCOIN,
    title: "Bitcoin",
    network: "main",
    genesis: "000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f",
    keyPrefix: 0x00,
    scriptPrefix: 0x05,
    bech32: "bc",
    explorer: "https://mempool.space",
  },
  "bitcoin-testnet": {
    ...BITCOIN_TEST,
    title: "Bitcoin testnet3",
    genesis: "000000000933ea01ad0ee984209779baaec3ced90fa3f408719526f8d77f4943",
    explorer: "https://mempool.space/testnet",
  },
  "bitcoin-testnet4": {
    ...BITCOIN_TEST,
    title: "Bitcoin testnet4",
    genesis: "00000000da84f2bafbbc53dee25a72ae507ff4914b867c565be350b0da8bf043",
    explorer: "https://mempool.space/testnet4",
  },
  "bitcoin-signet": {
    ...BITCOIN_TEST,
    title: "Bitcoin signet",
    genesis: "00000008819873e925422c1ff0f99f7cc9bbb232af63a077a480a3633bee1ef6",
    explorer: "https://mempool.space/signet",
  },
  "bitcoin-regtest": {
    ...BITCOIN_TEST,
    title: "Bitcoin regtest",
    network: "local",
    genesis: "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206",
    bech32: "bcrt",
  },
  litecoin: {
    ...LITECOIN,
    title: "Litecoin",
    network: "main",
    genesis: "12a765e31ffd4059bada1e25190f6e98c99d9714d334efa41a195a7e7e04bfe2",
    keyPrefix: 0x30,
    scriptPrefix: 0x32,
    oldScriptPrefix: 0x05,
    bech32: "ltc",
    explorer: "https://litecoinspace.org",
  },
  "litecoin-testnet": {
    ...LITECOIN_TEST,
    title: "Litecoin testnet",
    genesis: "4966625a4b2851d9fdee139e56211a0d88575f59ed816ff5e6a63deb4e3e29a0",
    bech32: "tltc",
    explorer: "https://litecoinspace.org/testnet",
  },
  "litecoin-regtest": {
    ...LITECOIN_TEST,
    title: "Litecoin regtest",
    network: "local",
    genesis: "530827f38f93b43ed12af0b3ad25a288dc02ed74d6d7857862df51fc56c416f9",
    bech32: "rltc",
  },
  dogecoin: {
    ...DOGECOIN,
    title: "Dogecoin",
    network: "main",
    genesis: "1a91e3dace36e2be3bf030a65679fe821aa1d6ef92e7c9902eb318182c355691",
    keyPrefix: 0x1e,
    scriptPrefix: 0x16,
    explorer: "https://dogechain.info",
  },
  "dogecoin-testnet": {
    ...DOGECOIN,
    ...TEST,
    title: "Dogecoin testnet",
    genesis: "bb0a78264637406b6360aad926284d544d7049f45189db5664f3c4d07350559e",
    keyPrefix: 0x71,
  },
  "dogecoin-regtest": {
    ...DOGECOIN,
    ...TEST,
    title: "Dogecoin regtest",
    network: "local",
    genesis: "3d2160a3b5dc4a9d62e7e66a295f70313ac808440ef7400d6c0772171ce973a5",
  },
} as const

export type ChainName = keyof typeof TABLE

export const CHAINS: Readonly<Record<ChainName, Chain>> = TABLE

export const CHAIN_NAMES = Object.keys(CHAINS) as ReadonlyArray<ChainName>

export const chainOfGenesis = (hash: string): ChainName | undefined =>
  CHAIN_NAMES.find((name) => CHAINS[name].genesis === hash)

/** The default of `confirmations`, which makes an hour of blocks. On Bitcoin it is 5, the customary six of wallets. */
export const usualConfirmations = ({ network, blockMs }: Chain): number =>
  network === "local" ? 0 : 3_600_000 / blockMs - 1

/**
 * The longest time without a block that is no fault: 3 hours on Bitcoin. By chance, 18 block times pass without a block
 * less than once in a thousand years.
 */
export const standstillMs = ({ network, blockMs }: Chain): number =>
  network === "main" ? Math.max(18 * blockMs, 3_600_000) : Infinity
