import { execFileSync } from "node:child_process"
import { appendFileSync, chownSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Postgres } from "../../../support/postgres.ts"
import { programPath } from "../../../support/programs.ts"

const RULES = `
hostssl   all tls_only   all scram-sha-256
hostnossl all plain_only all trust
hostssl   all client     all cert
host      all postgres   all trust
local     all all            trust
`

/**
 * Restarts a server with a certificate for `localhost`, and adds the users of `RULES`. Its folder gets a `.crt` and a
 * `.key` file for `ca`, `other-ca`, `localhost` and `client`.
 */
export const enableTls = async (server: Postgres): Promise<void> => {
  const { folder } = server
  const { uid, gid } = statSync(folder)
  const signed = "-CA ca.crt -CAkey ca.key"
  for (const [name, flags] of Object.entries({ ca: "", "other-ca": "", localhost: signed, client: signed })) {
    const command = `req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=${name}
      -keyout ${name}.key -out ${name}.crt ${flags}`
    execFileSync(programPath("openssl"), command.trim().split(/\s+/), { cwd: folder, stdio: "pipe" })
  }
  chownSync(join(folder, "localhost.key"), uid, gid)
  writeFileSync(join(folder, "data/pg_hba.conf"), RULES)
  appendFileSync(
    join(folder, "data/postgresql.conf"),
    "ssl = on\nssl_ca_file = '../ca.crt'\nssl_cert_file = '../localhost.crt'\nssl_key_file = '../localhost.key'\n",
  )
  await server.execute(
    "postgres",
    "create user tls_only superuser password 'hunter2'; create user plain_only; create user client",
  )
  await server.stop()
  await server.resume()
}
