import type { KnownChain } from "./known-chain.ts"

const MINUTE = 60_000

/** The finality of a rollup whose blocks wait for their proofs. */
const WAIT_FOR_PROOFS = 16 * 60 * MINUTE

/** What users of some chains must know. Each says what happens, and then what to do. */
const QUIRKS = {
  ethLogs:
    "From the Glamsterdam hard fork on, each ETH payment also logs a Transfer, so a monitor of all tokens matches ETH payments too. Review any such monitor.",
  shallowSafe:
    "On some nodes, a safe block is only one or two blocks deep, and can be replaced. Credit deposits with confirmations: finalized.",
  baseBlocks:
    "Blocks come every 200 ms, so 12 confirmations take 2.4 s, and the default journal_depth covers under four minutes. Review any number of blocks that you chose for a slower chain.",
  bnbBlocks:
    "Blocks come every 450 ms, so several share a timestamp. Review any number of blocks that you chose for a slower chain.",
  builtInTokens:
    "B20 and CAS20 tokens are built into the node, so their code shows no events. Ignore a warning that such a token does not emit one.",
  b20Pause:
    "The preset paused misses the pause of a B20 token. Monitor the event Paused(address indexed updater, uint8[] features) yourself.",
  gasRefunds:
    "From the Lagoon hard fork on, a block can end with a transaction that records gas refunds. A transaction selector sees it as a call to the zero address.",
  hypercore:
    "Most nodes leave out transfers from HyperCore, of the native token and of other tokens. Use only nodes that show system transactions, such as nanoreth without --hl-node-compliant.",
  importedAvax:
    "AVAX that is imported from the P-Chain or the X-Chain has no EVM transaction, so native_transfer misses it. Watch the recipient's balance with a state monitor.",
  proposedBlocks:
    "The latest block is only proposed, and can be replaced. Credit deposits with confirmations: finalized.",
  oldStateSyncs:
    "In blocks from before the Madhugiri hard fork of 2025, most nodes have the logs of bridge deposits only in receipts. Keep audit: receipts if you read those blocks.",
  bridgedPol:
    "native_transfer finds bridged POL only with depth: any, and only if the node traces state syncs. Also watch the Deposit events of 0x0000000000000000000000000000000000001010. Include payment in both monitors, or a deposit can count twice.",
  celoAsToken:
    "native_transfer finds CELO that is sent through its token contract only with depth: any, and only if the node supports callTracer. Also watch the token's Transfer events. Include payment in both monitors, or a deposit can count twice.",
  besuTraces:
    "Many nodes run Besu, whose trace_block can mark a successful payment as reverted, so that it is missed. Use nodes that support callTracer.",
  requestedPayments:
    "A transaction of type 0x71 only asks the sender's account to pay, and the selectors transaction and call show that request. Credit only matches of native_transfer.",
  unprovenPayments:
    "The node may give no proof that a smart account made a requested payment. The monitor's error then lists the block as skipped, and you need to recheck it.",
}

/** One row for each chain of which something is known, in the order of their ids. Any other chain works without a row. */
export const CHAINS: ReadonlyArray<KnownChain> = [
  // Ethereum
  {
    id: 1,
    names: ["eth", "ethereum", "mainnet"],
    coin: "ETH",
    explorer: "https://etherscan.io",
    family: "ethereum",
    usualFinalityMs: 20 * MINUTE,
    idles: "never",
    coinLogs: "eip-7708",
    safeServiceName: "eth",
    quirks: [QUIRKS.ethLogs, QUIRKS.shallowSafe],
    wrappedCoin: "0xc02aaa39b223fe8d0a0e5c4f27ead9083c756cc2",
    tokens: [
      "0xc02aaa39b223fe8d0a0e5c4f27ead9083c756cc2", // WETH
      "0x6b175474e89094c44da98b954eedeac495271d0f", // DAI
      "0xa0b86991c6218b36c1d19d4a2e9eb0ce3606eb48", // USDC
      "0xdac17f958d2ee523a2206206994597c13d831ec7", // USDT
      "0x2260fac5e5542a773aa44fbcfedf7c193bc2c599", // WBTC
      "0x7fc66500c84a76ad7e9c93437bfc5ac33e2ddae9", // AAVE
      "0x1f9840a85d5af5bf1d1762f925bdaddc4201f984", // UNI
      "0x514910771af9ca656af840dff83e8264ecf986ca", // LINK
      "0xae7ab96520de3a18e5e111b5eaab095312d7fe84", // stETH
      "0x7f39c581f595b53c5cb19bd0b3f8da6c935e2ca0", // wstETH
      "0xbe9895146f7af43049ca1c1ae358b0541ea49704", // cbETH
      "0xae78736cd615f374d3085123a210448e74fc6393", // rETH
      "0x6c3ea9036406852006290770bedfcaba0e23a0e8", // PYUSD
      "0xcd5fe23c85820f7b72d0926fc9b05b43e359b7ee", // weETH
      "0x4c9edd5852cd905f086c759e8383e09bff1e68b3", // USDe
      "0x9d39a5de30e57443bff2a8307a4256c8797a3497", // sUSDe
      "0x18084fba666a33d37592fa2633fd49a74dd93a88", // tBTC
      "0xcbb7c0000ab88b473b1f5afd9ef808440eed33bf", // cbBTC
      "0xdc035d45d973e3ec169d2276ddab16f1e407384f", // USDS
    ],
  },
  // OP Mainnet
  {
    id: 10,
    names: ["oeth", "op", "optimism"],
    coin: "ETH",
    explorer: "https://optimistic.etherscan.io",
    usualFinalityMs: 40 * MINUTE,
    idles: "never",
    safeServiceName: "oeth",
    quirks: [QUIRKS.gasRefunds],
    wrappedCoin: "0x4200000000000000000000000000000000000006",
    tokens: [
      "0xda10009cbd5d07dd0cecc66161fc93d7c9000da1", // DAI
      "0x350a791bfc2c21f9ed5d10980dad2e2638ffa7f6", // LINK
      "0x7f5c764cbc14f9669b88837ca1490cca17c31607", // USDC
      "0x68f180fcce6836688e9084f035309e29bf0a2095", // WBTC
      "0x4200000000000000000000000000000000000006", // WETH
      "0x94b008aa00579c1307b0ef2c499ad98a8ce58e58", // USDT
      "0x76fb31fb4af56892a25e32cfc43de717950c9278", // AAVE
      "0x4200000000000000000000000000000000000042", // OP
      "0x1f32b1c2345538c0c6f582fcb022739c4a194ebb", // wstETH
      "0x9bcef72be871e61ed4fbbc7630889bee758eb81d", // rETH
      "0x0b2c639c533813f4aa9d7837caf62653d097ff85", // USDC
    ],
  },
  // Cronos
  { id: 25, names: ["cro", "cronos"], coin: "CRO", explorer: "https://explorer.cronos.org", idles: "briefly" },
  // BNB Smart Chain
  {
    id: 56,
    names: ["bnb", "bsc"],
    coin: "BNB",
    explorer: "https://bscscan.com",
    usualFinalityMs: 5 * MINUTE,
    idles: "never",
    safeServiceName: "bnb",
    quirks: [QUIRKS.bnbBlocks, QUIRKS.builtInTokens],
    wrappedCoin: "0xbb4cdb9cbd36b01bd1cbaebf2de08d9173bc095c",
    tokens: [
      "0xbb4cdb9cbd36b01bd1cbaebf2de08d9173bc095c", // WBNB
      "0x7130d2a12b9bcbfae4f2634d864a1ee1ce3ead9c", // BTCB
      "0x2170ed0880ac9a755fd29b2688956bd959f933f8", // ETH
      "0x8ac76a51cc950d9822d68b83fe1ad97b32cd580d", // USDC
      "0x55d398326f99059ff775485246999027b3197955", // USDT
      "0xc5f0f7b66764f6ec8c8dff7ba683102295e16409", // FDUSD
      "0x26c5e01524d2e6280a48f2c50ff6de7e52e9611c", // wstETH
    ],
  },
  // BNB Smart Chain Testnet
  { id: 97, isTestnet: true, names: ["bnbt"], coin: "tBNB", explorer: "https://testnet.bscscan.com", idles: "briefly" },
  // Gnosis
  {
    id: 100,
    names: ["gno", "gnosis"],
    coin: "XDAI",
    explorer: "https://gnosisscan.io",
    family: "gnosis",
    usualFinalityMs: 5 * MINUTE,
    idles: "never",
    safeServiceName: "gno",
    wrappedCoin: "0xe91d153e0b41518a2ce8dd3d7944fa863463a97d",
    tokens: [
      "0x6a023ccd1ff6f2045c3309768ead9e68f978f6e1", // WETH
      "0x6c76971f98945ae98dd7d4dfca8711ebea946ea6", // wstETH
      "0x9c58bacc331c9aa871afd802db6379a98e80cedb", // GNO
      "0xddafbb505ad214d7b80b1f830fccc89b60fb7a83", // USDC
      "0xe91d153e0b41518a2ce8dd3d7944fa863463a97d", // WXDAI
      "0x2a22f9c3b484c3629090feed35f17ff8f88f76f0", // USDC.e
    ],
  },
  // Unichain
  {
    id: 130,
    names: ["unichain"],
    coin: "ETH",
    explorer: "https://uniscan.xyz",
    idles: "briefly",
    safeServiceName: "unichain",
    quirks: [QUIRKS.gasRefunds],
  },
  // Polygon
  {
    id: 137,
    names: ["matic", "pol", "polygon"],
    coin: "POL",
    explorer: "https://polygonscan.com",
    family: "polygon",
    usualFinalityMs: 5 * MINUTE,
    idles: "never",
    nodesOmitLogs: true,
    safeServiceName: "pol",
    quirks: [QUIRKS.bridgedPol, QUIRKS.oldStateSyncs],
    wrappedCoin: "0x0d500b1d8e8ef31e21c99d1db9a6444d3adf1270",
    tokens: [
      "0x8f3cf7ad23cd3cadbd9735aff958023239c6a063", // DAI
      "0x2791bca1f2de4661ed88a30c99a7a9449aa84174", // USDC
      "0xc2132d05d31c914a87c6611c10748aeb04b58e8f", // USDT
      "0x1bfd67037b42cf73acf2047067bd4f2c47d9bfd6", // WBTC
      "0x7ceb23fd6bc0add59e62ac25578270cff1b9f619", // WETH
      "0x0d500b1d8e8ef31e21c99d1db9a6444d3adf1270", // WPOL
      "0xd6df932a45c0f255f85145f286ea0b292b21c90b", // AAVE
      "0x53e0bca35ec356bd5dddfebbd1fc0fd03fabad39", // LINK
      "0x03b54a6e9a984069379fae1a4fc4dbae93b3bccd", // wstETH
      "0x3c499c542cef5e3811e1192ce70d8cc03d5c3359", // USDC
    ],
  },
  // Monad
  {
    id: 143,
    names: ["monad"],
    coin: "MON",
    explorer: "https://monadscan.com",
    idles: "briefly",
    safeServiceName: "monad",
    quirks: [QUIRKS.proposedBlocks],
  },
  // Sonic
  {
    id: 146,
    names: ["sonic"],
    coin: "S",
    explorer: "https://sonicscan.org",
    idles: "briefly",
    safeServiceName: "sonic",
    wrappedCoin: "0x039e2fb66102314ce7b64ce5ce3e5183bc94ad38",
    tokens: [
      "0x50c42deacd8fc9773493ed674b675be577f2634b", // WETH
      "0x29219dd400f2bf60e5a23d13be72b486d4038894", // USDC.e
      "0x039e2fb66102314ce7b64ce5ce3e5183bc94ad38", // wS
    ],
  },
  // opBNB
  {
    id: 204,
    names: ["obnb", "opbnb"],
    coin: "BNB",
    explorer: "https://opbnb.bscscan.com",
    idles: "briefly",
    safeServiceName: "opbnb",
  },
  // Lens
  { id: 232, coin: "GHO", coinLogs: "zk-stack" },
  // ZKsync Sepolia Testnet
  {
    id: 300,
    isTestnet: true,
    coin: "ETH",
    family: "zksync",
    usualFinalityMs: WAIT_FOR_PROOFS,
    coinLogs: "zk-stack",
    quirks: [QUIRKS.requestedPayments, QUIRKS.unprovenPayments],
  },
  // ZKsync Era
  {
    id: 324,
    names: ["zksync"],
    coin: "ETH",
    explorer: "https://explorer.zksync.io",
    family: "zksync",
    usualFinalityMs: WAIT_FOR_PROOFS,
    idles: "briefly",
    coinLogs: "zk-stack",
    safeServiceName: "zksync",
    quirks: [QUIRKS.requestedPayments, QUIRKS.unprovenPayments],
    wrappedCoin: "0x5aea5775959fbc2557cc8789bc1bf90a239d9a91",
    tokens: [
      "0x1d17cbcf0d6d143135ae902365d2e5e2a16538d4", // USDC
      "0x493257fd37edb34451f62edf8d2a0c418852ba4c", // USDT
      "0x5aea5775959fbc2557cc8789bc1bf90a239d9a91", // WETH
      "0x703b52f2b28febcb60e1372858af5b18849fe867", // wstETH
      "0xc1fa6e2e8667d9be0ca938a54c7e0285e9df924a", // weETH
      "0xad17da2f6ac76746ef261e835c50b2651ce36da8", // sUSDe
    ],
  },
  // Cronos zkEVM
  { id: 388, coin: "zkCRO", coinLogs: "zk-stack" },
  // World Chain
  {
    id: 480,
    names: ["wc", "worldchain"],
    coin: "ETH",
    explorer: "https://worldscan.org",
    idles: "briefly",
    safeServiceName: "wc",
  },
  // Hyperliquid EVM Testnet
  { id: 998, isTestnet: true, coin: "HYPE", family: "hyperevm", quirks: [QUIRKS.hypercore] },
  // HyperEVM
  {
    id: 999,
    names: ["hyper-evm", "hyperevm"],
    coin: "HYPE",
    explorer: "https://hyperevmscan.io",
    family: "hyperevm",
    idles: "briefly",
    quirks: [QUIRKS.hypercore],
  },
  // Polygon zkEVM
  { id: 1101, names: ["zkevm"], coin: "ETH", usualFinalityMs: WAIT_FOR_PROOFS },
  // Sei Network
  { id: 1329, names: ["sei"], coin: "SEI", explorer: "https://seiscan.io", idles: "briefly" },
  // Ganache and `geth --dev`
  { id: 1337, isLocal: true, family: "ethereum" },
  // Polygon zkEVM Cardona
  { id: 2442, isTestnet: true, coin: "ETH", usualFinalityMs: WAIT_FOR_PROOFS },
  // Abstract
  { id: 2741, coin: "ETH", usualFinalityMs: WAIT_FOR_PROOFS, coinLogs: "zk-stack" },
  // Mantle
  {
    id: 5000,
    names: ["mnt", "mantle"],
    coin: "MNT",
    explorer: "https://mantlescan.xyz",
    idles: "briefly",
    safeServiceName: "mantle",
    tokens: [
      "0xdeaddeaddeaddeaddeaddeaddeaddeaddead1111", // WETH
      "0x779ded0c9e1022225f8e0630b35a9b54be713736", // USDT0
      "0x09bc4e0d864854c6afb6eb9a9cdf58ac190d0df9", // USDC
      "0x5d3a1ff2b6bab83b63cd9ad0787074081a52ef34", // USDe
      "0x211cc4dd073734da055fbf44a2b4667d5e5fe5d2", // sUSDe
    ],
  },
  // Arc. Its coin is not named, or a ledger could take the logs of the coin for those of the token USDC.
  { id: 5042, family: "arc", coinLogs: "eip-7708" },
  // Base
  {
    id: 8453,
    names: ["base"],
    coin: "ETH",
    explorer: "https://basescan.org",
    usualFinalityMs: 40 * MINUTE,
    idles: "never",
    safeServiceName: "base",
    quirks: [QUIRKS.baseBlocks, QUIRKS.builtInTokens, QUIRKS.b20Pause],
    wrappedCoin: "0x4200000000000000000000000000000000000006",
    tokens: [
      "0x4200000000000000000000000000000000000006", // WETH
      "0x2ae3f1ec7f1f5012cfeab0185bfc7aa3cf0dec22", // cbETH
      "0xd9aaec86b65d86f6a7b5b1b0c42ffa531710b6ca", // USDbC
      "0xc1cba3fcea344f92d9239c08c0568f6f2f0ee452", // wstETH
      "0x833589fcd6edb6e08f4c7c32d4f71b54bda02913", // USDC
      "0x04c0599ae5a44757c0af6f9ec3b93da8976c150a", // weETH
      "0xcbb7c0000ab88b473b1f5afd9ef808440eed33bf", // cbBTC
      "0x63706e401c06ac8513145b7687a14804d17f814b", // AAVE
      "0x236aa50979d5f3de3bd1eeb40e81137f22ab794b", // tBTC
    ],
  },
  // Gnosis Chiado
  { id: 10_200, isTestnet: true, coin: "xDAI", family: "gnosis" },
  // Abstract Testnet
  { id: 11_124, isTestnet: true, coin: "ETH", usualFinalityMs: WAIT_FOR_PROOFS, coinLogs: "zk-stack" },
  // Holesky
  { id: 17_000, isTestnet: true, coin: "ETH", family: "ethereum" },
  // anvil and Hardhat
  { id: 31_337, coin: "ETH", isLocal: true, family: "ethereum" },
  // Arbitrum One
  {
    id: 42_161,
    names: ["arb1", "arbitrum"],
    coin: "ETH",
    explorer: "https://arbiscan.io",
    usualFinalityMs: 40 * MINUTE,
    idles: "never",
    safeServiceName: "arb1",
    wrappedCoin: "0x82af49447d8a07e3bd95bd0d56f35241523fbab1",
    tokens: [
      "0xda10009cbd5d07dd0cecc66161fc93d7c9000da1", // DAI
      "0xf97f4df75117a78c1a5a0dbb814af92458539fb4", // LINK
      "0xff970a61a04b1ca14834a43f5de4533ebddb5cc8", // USDC
      "0x2f2a2543b76a4166549f7aab2e75bef0aefc5b0f", // WBTC
      "0x82af49447d8a07e3bd95bd0d56f35241523fbab1", // WETH
      "0xfd086bc7cd5c481dcc9c85ebe478a1c0b69fcbb9", // USD₮0
      "0xba5ddd1f9d7f570dc94a51479a000e3bce967196", // AAVE
      "0x5979d7b546e38e414f7e9822514be443a4800529", // wstETH
      "0xec70dcb4a1efa46b8f2d97c310c9c4790ba5ffa8", // rETH
      "0xaf88d065e77c8cc2239327c5edb3a432268e5831", // USDC
      "0x912ce59144191c1204e64559fe8253a0e49e6548", // ARB
      "0x35751007a407ca6feffe80b3cb397736d2cf4dbe", // weETH
      "0x6c84a8f1c29108f47a79964b5fe888d4f4d0de40", // tBTC
    ],
  },
  // Celo
  {
    id: 42_220,
    names: ["celo"],
    coin: "CELO",
    explorer: "https://celoscan.io",
    idles: "briefly",
    celoToken: "0x471ece3750da237f93b8e339c536989b8978a438",
    safeServiceName: "celo",
    quirks: [QUIRKS.celoAsToken],
    tokens: [
      "0xceba9300f2b948710d2653dd7b07f33a8b32118c", // USDC
      "0x48065fbbe25f71c9282ddf5e1cd6d6a887483d5e", // USD₮
      "0xd221812de1bd094f35587ee8e174b07b6167d9af", // WETH
    ],
  },
  // Avalanche Fuji
  {
    id: 43_113,
    isTestnet: true,
    names: ["fuji"],
    coin: "AVAX",
    explorer: "https://testnet.snowtrace.io",
    family: "avalanche",
    idles: "briefly",
    quirks: [QUIRKS.importedAvax],
  },
  // Avalanche
  {
    id: 43_114,
    names: ["avax", "avalanche"],
    coin: "AVAX",
    explorer: "https://snowtrace.io",
    family: "avalanche",
    usualFinalityMs: 5 * MINUTE,
    idles: "never",
    safeServiceName: "avax",
    quirks: [QUIRKS.importedAvax],
    wrappedCoin: "0xb31f66aa3c1e785363f0875a1b74e27b85fd66c7",
    tokens: [
      "0x49d5c2bdffac6ce2bfdb6640f4f80f226bc10bab", // WETH.e
      "0xd586e7f844cea2f87f50152665bcbc2c279d8d70", // DAI.e
      "0xa7d7079b0fead91f3e65f86e8915cb59c1a4c664", // USDC.e
      "0xb31f66aa3c1e785363f0875a1b74e27b85fd66c7", // WAVAX
      "0xb97ef9ef8734c71904d8002f8b6bc66dd9c48a6e", // USDC
      "0x9702230a8ea53601f5cd2dc00fdbc13d4df4a8c7", // USDt
      "0x152b9d0fdc40c096757f570a51e494bd4b943e50", // BTC.b
      "0x5d3a1ff2b6bab83b63cd9ad0787074081a52ef34", // USDe
      "0x211cc4dd073734da055fbf44a2b4667d5e5fe5d2", // sUSDe
    ],
  },
  // Celo Alfajores
  {
    id: 44_787,
    isTestnet: true,
    coin: "A-CELO",
    celoToken: "0xf194afdf50b03e69bd7d057c1aa9e10c9954e4c9",
    quirks: [QUIRKS.celoAsToken],
  },
  // Sophon
  { id: 50_104, coin: "SOPH", coinLogs: "zk-stack" },
  // Ink
  {
    id: 57_073,
    names: ["ink"],
    coin: "ETH",
    explorer: "https://explorer.inkonchain.com",
    idles: "briefly",
    safeServiceName: "ink",
    quirks: [QUIRKS.gasRefunds],
    wrappedCoin: "0x4200000000000000000000000000000000000006",
    tokens: [
      "0x4200000000000000000000000000000000000006", // WETH
      "0x0200c29006150606b650577bbe7b6248f58470c1", // USD₮0
      "0x2d270e6886d130d724215a266106e6832161eaed", // USDC
      "0xa3d68b74bf0528fdd07263c60d6488749044914b", // weETH
    ],
  },
  // Linea Sepolia Testnet
  {
    id: 59_141,
    isTestnet: true,
    coin: "ETH",
    family: "linea",
    usualFinalityMs: WAIT_FOR_PROOFS,
    quirks: [QUIRKS.besuTraces],
  },
  // Linea
  {
    id: 59_144,
    names: ["linea"],
    coin: "ETH",
    explorer: "https://lineascan.build",
    family: "linea",
    usualFinalityMs: WAIT_FOR_PROOFS,
    idles: "briefly",
    safeServiceName: "linea",
    quirks: [QUIRKS.besuTraces],
    wrappedCoin: "0xe5d7c2a44ffddf6b295a15c148167daaaf5cf34f",
    tokens: [
      "0xe5d7c2a44ffddf6b295a15c148167daaaf5cf34f", // WETH
      "0x3aab2285ddcddad8edf438c1bab47e1a9d05a9b4", // WBTC
      "0x176211869ca2b568f2a7d4ee941e073a821ee1ff", // USDC
      "0xa219439258ca9da29e9cc4ce5596924745e12b93", // USDT
      "0xb5bedd42000b71fdde22d3ee8a79bd49a568fc8f", // wstETH
      "0x1bf74c010e6320bab11e2e5a532b5ac15e0b8aa6", // weETH
    ],
  },
  // Polygon Amoy
  {
    id: 80_002,
    isTestnet: true,
    names: ["amoy", "polygonamoy"],
    coin: "POL",
    explorer: "https://amoy.polygonscan.com",
    family: "polygon",
    idles: "briefly",
    quirks: [QUIRKS.bridgedPol, QUIRKS.oldStateSyncs],
  },
  // Berachain
  {
    id: 80_094,
    names: ["berachain"],
    coin: "BERA",
    explorer: "https://berascan.com",
    idles: "briefly",
    safeServiceName: "berachain",
  },
  // Blast
  { id: 81_457, names: ["blast"], coin: "ETH", explorer: "https://blastscan.io", idles: "briefly" },
  // Base Sepolia
  {
    id: 84_532,
    isTestnet: true,
    names: ["basesep", "base-sepolia"],
    coin: "ETH",
    explorer: "https://sepolia.basescan.org",
    idles: "briefly",
    safeServiceName: "basesep",
  },
  // Arbitrum Sepolia
  {
    id: 421_614,
    isTestnet: true,
    names: ["arb-sep", "arbitrum-sepolia"],
    coin: "ETH",
    explorer: "https://sepolia.arbiscan.io",
    idles: "briefly",
  },
  // Scroll Sepolia
  { id: 534_351, isTestnet: true, coin: "ETH", usualFinalityMs: WAIT_FOR_PROOFS },
  // Scroll
  {
    id: 534_352,
    names: ["scr", "scroll"],
    coin: "ETH",
    explorer: "https://scrollscan.com",
    usualFinalityMs: WAIT_FOR_PROOFS,
    idles: "briefly",
    safeServiceName: "scr",
    wrappedCoin: "0x5300000000000000000000000000000000000004",
    tokens: [
      "0x5300000000000000000000000000000000000004", // WETH
      "0x06efdbff2a14a7c8e15944d1f4a48f9f95f663a4", // USDC
      "0xf610a9dfb7c89644979b4a0f27063e9e7d7cda32", // wstETH
      "0x01f0a31698c4d065659b9bdc21b3610292a1c506", // weETH
    ],
  },
  // Zero Network
  { id: 543_210, coin: "ETH", coinLogs: "zk-stack" },
  // Hoodi
  {
    id: 560_048,
    isTestnet: true,
    names: ["hoe", "hoodi"],
    coin: "ETH",
    explorer: "https://hoodi.etherscan.io",
    family: "ethereum",
    usualFinalityMs: 20 * MINUTE,
    idles: "never",
    coinLogs: "eip-7708",
    quirks: [QUIRKS.ethLogs, QUIRKS.shallowSafe],
  },
  // Arc Testnet, whose coin is not named either
  { id: 5_042_002, isTestnet: true, family: "arc", coinLogs: "eip-7708" },
  // Celo Sepolia Testnet
  {
    id: 11_142_220,
    isTestnet: true,
    coin: "S-CELO",
    celoToken: "0x471ece3750da237f93b8e339c536989b8978a438",
    quirks: [QUIRKS.celoAsToken],
  },
  // Sepolia
  {
    id: 11_155_111,
    isTestnet: true,
    names: ["sep", "sepolia"],
    coin: "ETH",
    explorer: "https://sepolia.etherscan.io",
    family: "ethereum",
    usualFinalityMs: 20 * MINUTE,
    idles: "never",
    coinLogs: "eip-7708",
    safeServiceName: "sep",
    quirks: [QUIRKS.ethLogs, QUIRKS.shallowSafe],
  },
  // OP Sepolia
  {
    id: 11_155_420,
    isTestnet: true,
    names: ["opsep", "optimism-sepolia"],
    coin: "ETH",
    explorer: "https://optimism-sepolia.blockscout.com",
    idles: "briefly",
  },
  // Harmony One
  { id: 1_666_600_000, coin: "ONE", family: "harmony" },
  // Harmony, shard 1
  { id: 1_666_600_001, family: "harmony" },
  // Harmony Testnet
  { id: 1_666_700_000, isTestnet: true, family: "harmony" },
]

const BY_ID = new Map<number | null, KnownChain>(CHAINS.map((chain) => [chain.id, chain]))

/** Returns the row of a chain, if it has one: `knownChain(8453)?.coin` is "ETH". */
export const knownChain = (chainId: number | null): KnownChain | undefined => BY_ID.get(chainId)

/** The ids of the chains for development. */
export const LOCAL_CHAINS: ReadonlySet<number> = new Set(CHAINS.filter(({ isLocal }) => isLocal).map(({ id }) => id))
