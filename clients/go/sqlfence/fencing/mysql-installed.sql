-- Generated from sql and src/guard by `npm run generate`. Do not edit.
delimiter //
select count(*) from (
  select routine_name as name from information_schema.routines where routine_schema = database()
  union all select table_name from information_schema.tables where table_schema = database()
) o where cast(o.name as binary) in ('fencing_settings', 'fencing_fence', 'fencing_prefix', 'fencing_history', 'fencing_fences', 'fencing_same_issuer', 'fencing_require_writable', 'fencing_try_advance', 'fencing_count_ends', 'fencing_tag_claims', 'fencing_claim', 'fencing_require_transaction', 'fencing_advance', 'fencing_limit_transaction', 'fencing_leave', 'fencing_prepare', 'fencing_lease_at', 'fencing_lock', 'fencing_enter', 'fencing_join', 'fencing_start_locks', 'fencing_start', 'fencing_seal', 'fencing_probe', 'fencing_advance_all', 'fencing_show', 'fencing_reset', 'fencing_allow_issuer', 'fencing_apply_floors', 'fencing_enable_floors_sql', 'fencing_add_prefix', 'fencing_begin_batch', 'fencing_prune', 'fencing_allow_issuer_under', 'fencing_judge', 'fencing_judge_update', 'fencing_maintain', 'fencing_judge_unless_maintained', 'fencing_check', 'fencing_maintain_event', 'fencing_admit', 'fencing_admit_holder', 'fencing_admit_or_interrupt', 'fencing_protection', 'fencing_protected', 'fencing_programs', 'fencing_nested_programs', 'fencing_handled', 'fencing_read_triggers', 'fencing_record', 'fencing_write_trigger', 'fencing_plan_table', 'fencing_awaits_only_upgrade', 'fencing_require_protectable', 'fencing_plan_triggers', 'fencing_plan_locks', 'fencing_plan_sql', 'fencing_quote_column', 'fencing_unprotect', 'fencing_make_triggers', 'fencing_protect', 'fencing_protect_by_column', 'fencing_trigger_sql', 'fencing_protect_sql', 'fencing_protect_by_column_sql', 'fencing_unprotect_sql', 'fencing_protect_all_sql', 'fencing_read_only_unchecked', 'fencing_plan_read_only', 'fencing_plan_upgrade', 'fencing_may_create_triggers', 'fencing_upgrade_tables_sql') having count(*) = 72
//
select version from fencing_settings where version between 5 and 9 and schema_version >= 9
//
select count(*) from (select routine_name as name from information_schema.routines
  where routine_schema = database() and (
    routine_comment in ('', 'planner') and routine_name in (
      /*M! 'fencing_try_advance', 'fencing_enter', */ 'fencing_plan_locks', 'fencing_write_trigger')
    or routine_comment in ('', 'planner', 'since version 6', 'since version 7')
      and routine_name in ('fencing_plan_triggers', 'fencing_plan_upgrade')
    or routine_comment = 'since version 8' and routine_name = 'fencing_plan_triggers')) r having count(*) = 0
//
/*M! begin not atomic
  declare v_plan longtext default '[]';
  declare v_orphaned boolean default false;
  declare continue handler for 1449 set v_orphaned = true;
  call fencing_plan_locks('', v_plan);
*/ select count(*) /*M! from information_schema.routines
  where routine_schema = database() and routine_name in ('fencing_settings', 'fencing_fence', 'fencing_prefix', 'fencing_history', 'fencing_fences', 'fencing_same_issuer', 'fencing_require_writable', 'fencing_try_advance', 'fencing_count_ends', 'fencing_tag_claims', 'fencing_claim', 'fencing_require_transaction', 'fencing_advance', 'fencing_limit_transaction', 'fencing_leave', 'fencing_prepare', 'fencing_lease_at', 'fencing_lock', 'fencing_enter', 'fencing_join', 'fencing_start_locks', 'fencing_start', 'fencing_seal', 'fencing_probe', 'fencing_advance_all', 'fencing_show', 'fencing_reset', 'fencing_allow_issuer', 'fencing_apply_floors', 'fencing_enable_floors_sql', 'fencing_add_prefix', 'fencing_begin_batch', 'fencing_prune', 'fencing_allow_issuer_under', 'fencing_judge', 'fencing_judge_update', 'fencing_maintain', 'fencing_judge_unless_maintained', 'fencing_check', 'fencing_maintain_event', 'fencing_admit', 'fencing_admit_holder', 'fencing_admit_or_interrupt', 'fencing_protection', 'fencing_protected', 'fencing_programs', 'fencing_nested_programs', 'fencing_handled', 'fencing_read_triggers', 'fencing_record', 'fencing_write_trigger', 'fencing_plan_table', 'fencing_awaits_only_upgrade', 'fencing_require_protectable', 'fencing_plan_triggers', 'fencing_plan_locks', 'fencing_plan_sql', 'fencing_quote_column', 'fencing_unprotect', 'fencing_make_triggers', 'fencing_protect', 'fencing_protect_by_column', 'fencing_trigger_sql', 'fencing_protect_sql', 'fencing_protect_by_column_sql', 'fencing_unprotect_sql', 'fencing_protect_all_sql', 'fencing_read_only_unchecked', 'fencing_plan_read_only', 'fencing_plan_upgrade', 'fencing_may_create_triggers', 'fencing_upgrade_tables_sql') and not v_orphaned
  having count(distinct definer) = 1;
end */
//
