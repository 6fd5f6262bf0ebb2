import { unlimitedApproval } from "./approvals.ts"
import { codeChanged, proxyUpgraded } from "./control/code.ts"
import { controlChanged } from "./control/controllers.ts"
import { delayChanged, ownerChanged, roleChanged } from "./control/owners.ts"
import { paused } from "./control/paused.ts"
import { safeChanged } from "./control/safe.ts"
import { failedCalls } from "./failed-calls.ts"
import { proposalCreated, safeExecuted, timelockScheduled } from "./governance.ts"
import { fundsLeaving } from "./funds-leaving.ts"
import { priceMoved, supplyChanged } from "./moves.ts"
import { feedStale, sharePriceFell, sharePriceRose } from "./prices.ts"
import { settingChanged } from "./settings/setting-changed.ts"
import { safeQueued } from "./safe-queued.ts"
import { readingStoredFacts } from "./stored-facts.ts"
import { largeMint, largeTransfer } from "./tokens.ts"
import { balanceBelow, deposits } from "./wallets.ts"

export const PRESETS = [
  largeTransfer,
  largeMint,
  unlimitedApproval,
  ownerChanged,
  roleChanged,
  proxyUpgraded,
  paused,
  safeExecuted,
  safeChanged,
  timelockScheduled,
  proposalCreated,
  balanceBelow,
  feedStale,
  sharePriceFell,
  sharePriceRose,
  failedCalls,
  deposits,
  fundsLeaving,
  supplyChanged,
  priceMoved,
  codeChanged,
  delayChanged,
  controlChanged,
  settingChanged,
  safeQueued,
].map(readingStoredFacts)
