/** The tables that only the owner of a network writes while it runs. */
const TABLES = ["pipelines", "matches", "deliveries", "anchors", "invalidations"]

/**
 * Triggers that record every claim, and every write by a server other than the last one to claim. Each server process has
 * a database role of its own, so they do not depend on what the product says about itself.
 */
export const AUDIT = `
  create table audit_claims (network text, epoch bigint, server text, holder text, primary key (network, epoch));
  create table audit_takeovers (network text, previous text, lease_left_ms float8, at float8);
  create table audit_writes (network text, relation text, server text);

  create function audit() returns trigger language plpgsql as $$
  declare
    id text := coalesce(new.network, old.network);
    now_ms float8 := extract(epoch from clock_timestamp()) * 1000;
    owner audit_claims;
  begin
    select * into owner from audit_claims where network = id order by epoch desc limit 1;
    if tg_table_name = 'pipelines' and tg_op = 'UPDATE' then
      if new.epoch > old.epoch then
        insert into audit_claims values (id, new.epoch, session_user, new.lease_owner);
      end if;
      -- A claim, or the revocation of a dead server's lease.
      if new.epoch > old.epoch or to_jsonb(new) = to_jsonb(old) || '{"lease_until": 0}' then
        if owner.server <> session_user and owner.holder = old.lease_owner and old.lease_until > 0 then
          insert into audit_takeovers values (id, owner.server, old.lease_until - now_ms, now_ms);
        end if;
        return null;
      end if;
    end if;
    if owner.server <> session_user then
      insert into audit_writes values (id, tg_table_name, session_user);
    end if;
    return null;
  end $$;

  ${TABLES.map((table) => `create trigger audit after insert or update or delete on ${table} for each row execute function audit();`).join("\n")}`

/** A lease that another server ended, because its owner had neither released it nor handed it over. */
export interface Takeover {
  readonly network: string
  readonly previous: string
  readonly lease_left_ms: number
  /** In ms since 1970. */
  readonly at: number
}
