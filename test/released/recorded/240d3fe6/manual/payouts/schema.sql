-- schema.sql
create table balances (
  customer text, asset text, amount numeric not null, primary key (customer, asset)
);
create table withdrawals (
  id text primary key, customer text not null, amount numeric not null, status text not null
);

insert into balances values ('alice', 'USD', 100), ('bob', 'USD', 100);
