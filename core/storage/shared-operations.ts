import { acknowledgementOperations } from "./operations/acknowledgements.ts"
import { alertOperations } from "./operations/alerts.ts"
import { answerOperations } from "./operations/answers.ts"
import { auditOperations } from "./operations/audit.ts"
import { commitOperations } from "./operations/commit.ts"
import { faultAlertOperations } from "./operations/fault-alerts.ts"
import { heldMatchOperations } from "./operations/held-matches.ts"
import { holdOperations } from "./operations/holds.ts"
import { copyOperations } from "./operations/copies.ts"
import { incidentOperations } from "./operations/incidents.ts"
import { deadLetterOperations } from "./operations/dead-letters.ts"
import { deliveryOperations } from "./operations/deliveries.ts"
import { feedOperations } from "./operations/feed.ts"
import { formerRevisionOperations } from "./operations/former-revisions.ts"
import { lastMatchOperations } from "./operations/last-matches.ts"
import { letterGroupOperations } from "./operations/letter-groups.ts"
import { listOperations } from "./operations/lists.ts"
import { lookupOperations } from "./operations/lookups.ts"
import { matchCountOperations } from "./operations/match-counts.ts"
import { matchSearchOperations } from "./operations/match-search.ts"
import { payloadOperations } from "./operations/committing.ts"
import { monitorActivityOperations } from "./operations/monitor-activity.ts"
import { monitorValuesOperations } from "./operations/monitor-values.ts"
import { networkOperations } from "./operations/networks.ts"
import { openAlertOperations } from "./operations/open-alerts.ts"
import { outboxOperations } from "./operations/outbox.ts"
import { pruneOperations } from "./operations/pruning.ts"
import { receiptOperations } from "./operations/receipts.ts"
import { rereadOperations } from "./operations/rereads.ts"
import { resourceOperations } from "./operations/resources.ts"
import { journalGapOperations } from "./operations/journal-gaps.ts"
import { rewindPreviewOperations } from "./operations/rewind-preview.ts"
import { rollbackOperations } from "./operations/rollback.ts"
import { streamOperations } from "./operations/streams.ts"
import { setAsideOperations } from "./operations/set-aside/operations.ts"
import { sinkActivityOperations } from "./operations/sink-activity.ts"
import { unconfirmedOperations } from "./operations/unconfirmed.ts"
import type { Database } from "./queries.ts"

/** The operations that are written once, for both databases. */
export const sharedOperations = (database: Database) => ({
  ...networkOperations(database),
  ...payloadOperations(database),
  ...commitOperations(database),
  ...alertOperations(database),
  ...answerOperations(database),
  ...auditOperations(database),
  ...faultAlertOperations(database),
  ...heldMatchOperations(database),
  ...holdOperations(database),
  ...copyOperations(database),
  ...incidentOperations(database),
  ...rereadOperations(database),
  ...deliveryOperations(database),
  ...unconfirmedOperations(database),
  ...setAsideOperations(database),
  ...streamOperations(database),
  ...receiptOperations(database),
  ...journalGapOperations(database),
  ...rewindPreviewOperations(database),
  ...rollbackOperations(database),
  ...pruneOperations(database),
  ...sinkActivityOperations(database),
  ...monitorActivityOperations(database),
  ...monitorValuesOperations(database),
  ...matchCountOperations(database),
  ...deadLetterOperations(database),
  ...letterGroupOperations(database),
  ...outboxOperations(database),
  ...feedOperations(database),
  ...formerRevisionOperations(database),
  ...acknowledgementOperations(database),
  ...lastMatchOperations(database),
  ...lookupOperations(database),
  ...matchSearchOperations(database),
  ...openAlertOperations(database),
  ...listOperations(database),
  ...resourceOperations(database),
})
