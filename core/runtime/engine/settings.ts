/** The limits of retention, concurrency and shutdown. */
export interface EngineSettings {
  /**
   * How many primaries (blocks) before the checkpoint the journal covers, unless the network or its plugin sets a depth.
   * Default: 1,024.
   */
  readonly journalDepth: number
  /** The minimum number of feed items kept per network. Default: 100,000. */
  readonly feedRetention: number
  /** How long a drain may take, in ms. Default: 20,000. */
  readonly drainTimeoutMs: number
  /**
   * How many action deliveries this process runs concurrently. 0 leaves them to other processes. Default: 16, and one
   * more for each action after the fifth. With less, actions that hang can take all the slots, and block the others.
   */
  readonly actionConcurrency: number
  /**
   * How long succeeded or cancelled action deliveries and their events are kept. Default: 7 days. They stay longer if a
   * reorg could still retract their match. Their recorded provider calls can be deleted after half of this time.
   */
  readonly actionRetentionMs: number
  /** How long entries of the audit log are kept, in ms. Default: 365 days. */
  readonly auditRetentionMs?: number
  /**
   * How long a due delivery waits for a process that has its action, in ms. Default: ten minutes. If that process may
   * be down for longer, raise this in every process.
   */
  readonly unknownActionTimeoutMs?: number
}

export const AUDIT_RETENTION_MS = 365 * 86_400_000

/** The values that a runtime uses for whatever its option `settings` leaves out. */
export const defaultSettings: EngineSettings = {
  journalDepth: 1024,
  feedRetention: 100_000,
  drainTimeoutMs: 20_000,
  actionConcurrency: 16,
  actionRetentionMs: 604_800_000,
}
