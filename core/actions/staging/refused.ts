import { Schema } from "effect"

/** An action used its EntityManager in a forbidden way. This is a programming error. Nothing was written. */
export class StagingRefused extends Schema.TaggedError<StagingRefused>()("StagingRefused", {
  reason: Schema.String,
}) {
  override get message() {
    return this.reason
  }
}

/** An action accessed an entity of another tenant. Nothing was written. */
export class TenantViolation extends Schema.TaggedError<TenantViolation>()("TenantViolation", {
  entity: Schema.String,
  tenant: Schema.String,
  reason: Schema.String,
}) {
  override get message() {
    return `entity ${this.entity}: ${this.reason}; this action runs for tenant "${this.tenant}" and may use only that tenant's entities`
  }
}
