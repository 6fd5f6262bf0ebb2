import { Schema } from "effect"
import { replaceMessage } from "../base/replace-message.ts"
import { Problem, problemsText, problemText } from "../model/problem.ts"

/** An event type, provider operation, action or set of actions is invalid. Lists all problems. */
export class DefinitionInvalid extends Schema.TaggedError<DefinitionInvalid>()("DefinitionInvalid", {
  /** The kind and name of the definition. */
  what: Schema.String,
  problems: Schema.Array(Problem),
}) {
  override get message() {
    const all = this.problems.map((problem) => `\n  ${problemText(problem)}`).join("")
    return `${this.what} is not valid:${all}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** Throws `DefinitionInvalid` if there are problems. Definitions are created while modules load, outside any Effect. */
export const refuseInvalid = (what: string, problems: ReadonlyArray<Problem>): void => {
  if (problems.length > 0) throw new DefinitionInvalid({ what, problems })
}

/** Validates a name that is stored with rows. */
export const nameProblems = (name: string, path = "name"): ReadonlyArray<Problem> =>
  /^[\w.-]{1,100}$/.test(name)
    ? []
    : [{ path, message: "must be 1 to 100 letters, digits, '.', '_' or '-'; it is stored with every row" }]

/** Validates a list of the names of actions. */
export const namesProblems = (names: unknown, path: string): ReadonlyArray<Problem> =>
  Array.isArray(names)
    ? names.flatMap((name, i) => nameProblems(typeof name === "string" ? name : "", `${path}.${i}`))
    : [{ path, message: 'must be an array of names, such as ["pay"]' }]

/** No delivery to an action has this id. It may have been removed after its retention. */
export class DeliveryNotFound extends Schema.TaggedError<DeliveryNotFound>()("DeliveryNotFound", {
  id: Schema.String,
}) {
  override get message() {
    return `there is no delivery ${this.id} to an action; it may have been removed after its retention`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The store is unknown, or the action is neither declared nor has stored deliveries. */
export class ActionNotFound extends Schema.TaggedError<ActionNotFound>()("ActionNotFound", {
  what: Schema.Literals(["action", "event store"]),
  name: Schema.String,
  known: Schema.Array(Schema.String),
}) {
  override get message() {
    const there = this.known.length === 0 ? "there is none" : `there are ${this.known.map((n) => `"${n}"`).join(", ")}`
    return `${this.what} "${this.name}" does not exist; ${there}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The `after` cursor does not belong to this list. */
export class InvalidCursor extends Schema.TaggedError<InvalidCursor>()("InvalidCursor", { after: Schema.String }) {
  override get message() {
    return `"${this.after}" is not a cursor of these deliveries: pass the cursor of one of them, or null to begin with the oldest`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The delivery's state does not allow the operation. */
export class DeliveryRefused extends Schema.TaggedError<DeliveryRefused>()("DeliveryRefused", {
  id: Schema.String,
  reason: Schema.String,
}) {
  override get message() {
    return `delivery ${this.id}: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** A repair could have made the ledger wrong, or its request is invalid. Nothing was changed. */
export class RepairRefused extends Schema.TaggedError<RepairRefused>()("RepairRefused", {
  action: Schema.String,
  reasons: Schema.Array(Schema.String),
}) {
  override get message() {
    return `action "${this.action}" was not repaired, and nothing was changed:${this.reasons.map((reason) => `\n  ${reason}`).join("")}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** An action cannot be retired, or not without `force`. Nothing was changed. */
export class RetireRefused extends Schema.TaggedError<RetireRefused>()("RetireRefused", {
  action: Schema.String,
  reason: Schema.String,
}) {
  override get message() {
    return `action "${this.action}" was not retired: ${this.reason}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** The result that an operator gave for a call does not match the operation's output schema. Nothing was changed. */
export class ResultInvalid extends Schema.TaggedError<ResultInvalid>()("ResultInvalid", {
  id: Schema.String,
  operation: Schema.String,
  /** The fields and the rules that they break. They never show a value. */
  problems: Schema.Array(Problem),
}) {
  override get message() {
    return `delivery ${this.id}: the result does not fit the output schema of ${this.operation}: ${problemsText(this.problems)}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** An event cannot be emitted in this way. */
export class EmitRefused extends Schema.TaggedError<EmitRefused>()("EmitRefused", {
  type: Schema.String,
  reason: Schema.String,
  /** The id of the event that already has the key, if this one was refused for its other payload. */
  earlier: Schema.optionalKey(Schema.String),
}) {
  override get message() {
    const refusal = `an event "${this.type}" was not emitted: ${this.reason}`
    // This comes first, so that nobody concludes that the request will not be paid.
    if (this.earlier !== undefined)
      return `the earlier event ${this.earlier} stands and will be handled, but ${refusal}`
    return refusal
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** A payload does not match its event type. Nothing was emitted. The message names rules and fields, never a value. */
export class InvalidPayload extends Schema.TaggedError<InvalidPayload>()("InvalidPayload", {
  type: Schema.String,
  problems: Schema.Array(Problem),
}) {
  override get message() {
    return `the payload of event type "${this.type}" does not fit its schema: ${problemsText(this.problems)}`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** An action used its EntityManager in a forbidden way. This is a programming error. Nothing was written. */
export class StagingRefused extends Schema.TaggedError<StagingRefused>()("StagingRefused", {
  reason: Schema.String,
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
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
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
