/**
 * Lines that `import` only notes. A scenario with all of them shows that clients see no difference. That proves nothing
 * for those that the lab's keepalived 2.2.7 logs as unknown.
 */
const lines = (text: string): string =>
  text
    .trim()
    .split(/\s*[,\n]\s*/)
    .join('\n');

export const inertLines = {
  globals: lines(`
    notification_email_from lb@example.org, smtp_helo_name lb, no_email_faults, snmp_socket unix:/run/none
    dbus_service_name org.example.lb, lvs_flush, lvs_id lb, router_id lb, child_wait_time 5, process_names
    script_user root, enable_script_security, vrrp_priority -1, max_auto_priority -1, vrrp_rx_bufs_multiplier 4
    reload_repeat, random_seed 1, include_check, config_save_dir /tmp, tmp_config_directory /tmp
    state_dump_file /tmp/state, data_use_instance, json_version 2, iproute_usr_dir /usr/share/iproute2
    use_symlink_paths, checker_log_all_failures, startup_script_timeout 5, vrrp_notify_priority_changes true
    rs_init_notifies, fifo_write_vrrp_states_on_reload, dynamic_interfaces, default_interface eth0, disable_local_igmp
    namespace_with_ipsets, nftables_counters, vrrp_startup_delay 0, vrrp_garp_master_refresh 10, vrrp_gna_interval 0.001
    vrrp_mcast_group4 224.0.0.19, vrrp_version 2, v3_checksum_as_v2, vrrp_higher_prio_send_advert
    vrrp_skip_check_adv_addr, vrrp_check_unicast_src, linkbeat_use_polling, instance lb, use_pid_dir`),
  instance: lines(`
    auth_type PASS, track_src_ip, down_timer_adverts 3, timer_expired_backup, owner_ignore_adverts
    old_unicast_checksum never, strict_mode off, accept, debug 1, promote_secondaries
    no_virtual_ipaddress, dont_track_primary, garp_master_delay 2`),
  service: lines('ha_suspend, nat_mask 255.255.255.0, net_mask 255.255.255.0, hashed, warmup 1, omega'),
  check: lines('http_protocol 1.0, tls_compliant, regex_stack 1024 4096'),
};
