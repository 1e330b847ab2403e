-- Makes psql fail unless some payments were applied, none of them twice, and every balance follows from the one before.
\set ON_ERROR_STOP on
do $$
declare
  applied bigint;
  repeated bigint;
  wrong bigint;
  summary text;
begin
  select count(distinct payment), count(*) - count(distinct payment), count(*) filter (where balance <> previous + amount)
  into applied, repeated, wrong
  from (select *, lag(balance, 1, 0) over (partition by domain order by position) as previous from entries) as chained;

  summary := format('payments: %s, repeated: %s, wrong balances: %s', applied, repeated, wrong);
  if applied = 0 or repeated > 0 or wrong > 0 then
    raise exception '%', summary;
  end if;
  raise notice '%', summary;
end
$$;
