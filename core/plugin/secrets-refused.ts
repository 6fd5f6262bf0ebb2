import { Permanent } from "./error.ts"

/** The receiver refused the credentials (HTTP 401, 403). A sink with `file:` secrets then waits for new ones. */
export class Unauthorized extends Permanent {
  readonly unauthorized = true
}
